package credentials

import (
	"errors"
	"fmt"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"lockd/internal/product/access"
)

// leeway allows for the clock skew between an issuer and a member.
const leeway = time.Minute

// proof is what a JWT with a valid signature says. It does not depend on the time, so it can be cached.
type proof struct {
	identity          access.Identity
	notBefore, expiry time.Time
}

// at returns the identity and the end of the proof, or why it is not valid now.
func (p proof) at(now time.Time) (access.Identity, time.Time, error) {
	until := p.expiry.Add(leeway)
	switch {
	case !now.Before(until):
		return "", time.Time{}, fmt.Errorf("the JWT of %s expired at %s", p.identity, timeText(p.expiry))
	case now.Add(leeway).Before(p.notBefore):
		return "", time.Time{}, fmt.Errorf("the JWT of %s is not valid before %s", p.identity, timeText(p.notBefore))
	}
	return p.identity, until, nil
}

// verify checks all of a JWT but its times. It drops the errors of the library, which quote their input.
func (all issuers) verify(bearer string) (proof, error) {
	signed, err := jwt.ParseSigned(bearer, algorithms)
	if _, is := errors.AsType[*jose.ErrUnexpectedSignatureAlgorithm](err); is {
		return proof{}, errors.New("the JWT is unsigned, or its algorithm is not accepted; use RS*, PS*, ES* or EdDSA")
	}
	if err != nil {
		return proof{}, errors.New("the credential is neither a known secret nor a well-formed JWT")
	}
	var claims jwt.Claims
	if signed.UnsafeClaimsWithoutVerification(&claims) != nil {
		return proof{}, errors.New("the claims of the JWT are malformed")
	}
	from := all.named(claims.Issuer)
	if from == nil {
		return proof{}, errors.New("the JWT has an unknown issuer: its claim iss must equal an issuer in the access rules")
	}
	if err := from.checkSignature(signed); err != nil {
		return proof{}, err
	}
	return from.accept(claims)
}

// checkSignature uses only the issuer's keys, and never one that the JWT brings along or points to.
func (i *issuer) checkSignature(signed *jwt.JSONWebToken) error {
	header, known := signed.Headers[0], false
	for _, k := range i.keys {
		if header.KeyID != "" && k.id != "" && header.KeyID != k.id {
			continue
		}
		known = true
		if (k.algorithm == "" || k.algorithm == header.Algorithm) && signed.Claims(k.public) == nil {
			return nil
		}
	}
	if !known {
		return fmt.Errorf("the JWT is signed with an unknown key; is the key set of %s up to date?", i.name)
	}
	return fmt.Errorf("the signature of the JWT matches no key of %s", i.name)
}

// accept returns the proof in claims that the issuer has signed.
func (i *issuer) accept(claims jwt.Claims) (proof, error) {
	identity, err := access.ParseIdentity(i.prefix() + claims.Subject)
	switch {
	case claims.Subject == "":
		return proof{}, errors.New("the JWT has no subject (claim sub)")
	case err != nil:
		return proof{}, fmt.Errorf("the subject of the JWT can't be used: %w", err)
	case !claims.Audience.Contains(i.audience):
		return proof{}, fmt.Errorf("the JWT of %s has the wrong audience: it must be issued for %q", identity, i.audience)
	case claims.Expiry == nil:
		return proof{}, fmt.Errorf("the JWT of %s has no expiry (claim exp)", identity)
	}
	return proof{identity: identity, notBefore: claims.NotBefore.Time(), expiry: claims.Expiry.Time()}, nil
}
