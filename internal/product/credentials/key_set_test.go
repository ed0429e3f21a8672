package credentials

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"slices"
	"testing"

	"github.com/go-jose/go-jose/v4"
	"github.com/stretchr/testify/require"
)

// withMember returns the public part of keyB with one more member.
func withMember(name string, value any) (members map[string]any) {
	if err := json.Unmarshal(must(json.Marshal(publicKey(keyB, "b"))), &members); err != nil {
		panic(err)
	}
	members[name] = value
	return members
}

func TestASetWithASecretKeyIsRefused(t *testing.T) {
	for _, secret := range []any{
		jose.JSONWebKey{Key: keyB},
		jose.JSONWebKey{Key: rsaKey, Use: "enc"},
		jose.JSONWebKey{Key: []byte("a shared secret")},
		map[string]any{"kty": "OKP", "crv": "X25519", "key_ops": 1, "d": "AQAB"},
		withMember("p", "AQAB"),
	} {
		_, err := loadWithKeys(t, keySet(publicKey(keyA, "a"), secret))
		require.ErrorContains(t, err, "line 2: key set a.json: key 2 is private or symmetric")
	}
}

func TestKeysThatCannotVerifyAreSkipped(t *testing.T) {
	for name, unusable := range map[string]any{
		"unknown type":      map[string]any{"kty": "future"},
		"unknown curve":     withMember("crv", "secp256k1"),
		"for encryption":    withMember("use", "enc"),
		"for key agreement": withMember("alg", "ECDH-ES"),
		"for wrapping":      withMember("key_ops", []string{"wrapKey"}),
		"malformed":         withMember("key_ops", "wrapKey"),
		"short":             publicKey(must(rsa.GenerateKey(rand.Reader, 1024)), "b"),
		"null":              nil,
	} {
		t.Run(name, func(t *testing.T) {
			_, err := loadWithKeys(t, keySet(unusable))
			require.ErrorContains(t, err, "no usable signature key: key 1: ")
			policy, err := loadWithKeys(t, keySet(unusable, publicKey(keyA, "a")))
			require.NoError(t, err)
			require.NoError(t, refusal(policy, signedByA(nil), now))
			require.ErrorContains(t, refusal(policy, sign(jose.ES256, keyB, "b", nil), now), "unknown key")
		})
	}
}

func TestOtherFilesAreNoKeySets(t *testing.T) {
	for text, want := range map[string]string{
		"":                           "not a JSON Web Key Set",
		"-----BEGIN PUBLIC KEY-----": "not a JSON Web Key Set",
		`{"keys": []}`:               "no usable signature key",
		`{"jwks_uri": "elsewhere"}`:  `it must list them as {"keys": [...]}`,
	} {
		_, err := loadWithKeys(t, text)
		require.ErrorContains(t, err, want)
	}
}

func TestAKeySetMayHaveAByteOrderMark(t *testing.T) {
	_, err := loadWithKeys(t, "\ufeff"+keySet(withMember("key_ops", []string{"verify"})))
	require.NoError(t, err)
}

func TestTheNumberOfKeysIsBounded(t *testing.T) {
	keys := slices.Repeat([]any{publicKey(keyA, "a")}, maxKeys+1)
	_, err := loadWithKeys(t, keySet(keys[1:]...))
	require.NoError(t, err)
	_, err = loadWithKeys(t, keySet(keys...))
	require.ErrorContains(t, err, "more than 64")
}
