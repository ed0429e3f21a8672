package main

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAFailedHandshakeNamesTheFlagThatHelps(t *testing.T) {
	for text, flag := range map[string]string{
		"error reading server preface: remote error: tls: certificate required":                 "--tls-cert",
		"error reading server preface: remote error: tls: expired certificate":                  "--tls-cert",
		"error reading server preface: remote error: tls: unknown certificate authority":        "--tls-cert",
		"authentication handshake failed: remote error: tls: handshake failure":                 "--tls-cert",
		"tls: failed to verify certificate: x509: certificate signed by unknown authority":      "--tls-ca",
		"authentication handshake failed: tls: first record does not look like a TLS handshake": "without TLS",
	} {
		for _, said := range []string{sentence(late(errors.New(text))), reason(errors.New(text))} {
			require.Contains(t, said, flag)
			require.NotContains(t, said, "expect TLS")
		}
	}
}
