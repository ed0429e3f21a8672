package main

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"lockd/bench/service"
)

// Teams share the cluster with access rules. Each has a namespace of Kubernetes, a rule and a quota.
const (
	teams      = 100
	teamIssuer = "https://kubernetes.default.svc.cluster.local"
)

func teamOf(client int) string { return fmt.Sprintf("team-%02d", client%teams) }

// writeTeams writes the rules, their key set, and a JWT for each client that is valid for a lifetime.
func writeTeams(folder string, clients int, lifetime time.Duration) (rules string, all []service.Credential, err error) {
	signer, err := newIssuer(filepath.Join(folder, "keys.json"))
	if err != nil {
		return "", nil, err
	}
	for client := range clients {
		text, err := jwt.Signed(signer).Claims(serviceAccount(client, lifetime)).Serialize()
		file := filepath.Join(folder, fmt.Sprintf("%d.credential", client))
		if err := errors.Join(err, os.WriteFile(file, []byte(text), 0o600)); err != nil {
			return "", nil, err
		}
		all = append(all, service.Credential{Text: text, File: file})
	}
	rules = filepath.Join(folder, "rules.yaml")
	return rules, all, os.WriteFile(rules, []byte(rulesOfTeams()), 0o600)
}

// newIssuer makes a key like that of Kubernetes, and writes its key set.
func newIssuer(keySet string) (jose.Signer, error) {
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, err
	}
	key := jose.JSONWebKey{Key: private, KeyID: strings.Repeat("k", 43), Algorithm: string(jose.RS256), Use: "sig"}
	text, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}})
	if err := errors.Join(err, os.WriteFile(keySet, text, 0o600)); err != nil {
		return nil, err
	}
	return jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: key}, nil)
}

// serviceAccount returns the claims that Kubernetes gives a pod.
func serviceAccount(client int, lifetime time.Duration) map[string]any {
	now, account := time.Now(), fmt.Sprintf("worker-%d", client)
	uid := fmt.Sprintf("5f0c7a1e-93d4-4b6a-8c21-%012x", client)
	object := func(name string) map[string]string { return map[string]string{"name": name, "uid": uid} }
	return map[string]any{
		"iss": teamIssuer, "aud": []string{"lockd"}, "sub": "system:serviceaccount:" + teamOf(client) + ":" + account,
		"iat": now.Unix(), "nbf": now.Unix(), "exp": now.Add(lifetime).Unix(), "jti": uid,
		"kubernetes.io": map[string]any{
			"namespace": teamOf(client), "serviceaccount": object(account),
			"pod": object(account + "-7d9c5b6f48-x2kqp"), "node": object("node-17.example"),
		},
	}
}

func rulesOfTeams() string {
	var rules, quotas strings.Builder
	for i := range teams {
		team := teamOf(i)
		entry := fmt.Sprintf("  - identities: ['jwt:%s/system:serviceaccount:%s:*']\n", teamIssuer, team)
		prefixes := fmt.Sprintf("%s/, cron/%[1]s/, shared/", team)
		if i == 0 {
			prefixes = `""` // the first client also tries whether a new cluster grants locks
		}
		fmt.Fprintf(&rules, "%s    rights: [lock, see]\n    prefixes: [%s]\n", entry, prefixes)
		fmt.Fprintf(&quotas, "%s    sessions: 2000\n    locks: 10000\n    waiters: 2000\n", entry)
	}
	return fmt.Sprintf("issuers:\n  - {issuer: '%s', audience: lockd, keys: keys.json}\nrules:\n%squotas:\n%s",
		teamIssuer, &rules, &quotas)
}
