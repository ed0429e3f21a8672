package wire

import "google.golang.org/protobuf/encoding/protowire"

// credentialField is ClientFrame.credential. Servers that don't know it skip it.
const credentialField = 2

// EncodeCredential appends a ClientFrame without calls to dst, with which a framed connection shows a bearer
// credential. It must be the connection's first frame.
func EncodeCredential(dst []byte, credential string) []byte {
	return protowire.AppendString(protowire.AppendTag(dst, credentialField, protowire.BytesType), credential)
}

// CredentialIn returns the credential in a ClientFrame. It is empty if there is none, or if the frame is malformed.
func CredentialIn(frame []byte) (credential string) {
	for len(frame) > 0 {
		field, kind, size := protowire.ConsumeField(frame)
		if size < 0 {
			return ""
		}
		if field == credentialField && kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(frame)
			credential, _ = protowire.ConsumeString(frame[tag:size])
		}
		frame = frame[size:]
	}
	return credential
}
