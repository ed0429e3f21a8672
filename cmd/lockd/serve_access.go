package main

import (
	"crypto/x509"
	"slices"
)

// checkAuthorities refuses access rules if the certificate of a client could be accepted as a member's. That is so if
// a CA of the clients and a CA of the members have the same key, or if one has signed the other.
func checkAuthorities(members, clients []*x509.Certificate) error {
	for _, client := range clients {
		if slices.ContainsFunc(members, func(member *x509.Certificate) bool { return areRelated(client, member) }) {
			return usageError("--access-rules needs separate CAs for members and clients, but --peer-ca also accepts certificates of %q "+
				"in --client-ca: such a client could pass as a member, and claim any identity", client.Subject)
		}
	}
	return nil
}

func areRelated(a, b *x509.Certificate) bool {
	return slices.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo) || a.CheckSignatureFrom(b) == nil || b.CheckSignatureFrom(a) == nil
}
