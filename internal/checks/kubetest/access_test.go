package kubetest

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/client"
	"lockd/internal/testkit/fixture"
)

func TestAccessRulesAreTurnedOnChangedAndTurnedOffUnderLoad(t *testing.T) {
	r := newRelease(t)
	r.values = append(r.values, "access.mode=none")
	require.NoError(t, r.helm("install", "--set=bootstrap=true"))
	w := startWorkload(t, r.connect)
	r.take(w, []step{
		{"rules are turned on, and only report", 3, r.reportOnly},
		{"they are enforced", 3, r.withoutRestart(r.enforce)},
		{"unusable rules are refused", 3, r.withoutRestart(r.upgradeToUnusableRules)},
		{"a service account and a secret get rights", 3, r.withoutRestart(r.admitCredentials)},
		{"the members fetch the keys of the API server", 3, r.fetchKeys},
		{"rules are turned off", 3, r.turnRulesOff},
	})
	w.finish(t)
}

func (r *release) withoutRestart(run func()) func() {
	return func() {
		before, _ := r.pods()
		run()
		after, _ := r.pods()
		require.Equal(r, before, after)
	}
}

// changeRules upgrades the release, and waits until all members have other rules than before.
func (r *release) changeRules(value string, flags ...string) {
	r.Helper()
	c := r.connect()
	before, err := c.Status(r.Context(), endpoint(1))
	require.NoError(r, err)
	r.values = append(r.values, value)
	require.NoError(r, r.helm("upgrade", flags...))
	for id := 1; id <= 3; id++ {
		await(r.T, fmt.Sprintf("member %d has new rules", id), func() bool {
			ctx, cancel := context.WithTimeout(r.Context(), time.Second)
			defer cancel()
			status, err := c.Status(ctx, endpoint(id))
			return err == nil && status.AccessRules != before.AccessRules
		})
	}
}

// lockOnce takes a lock and releases it.
func (r *release) lockOnce(c *client.Client, name string) error {
	ctx, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	return c.Locks(client.TTL(ttl)).Do(ctx, name, func(context.Context) error { return nil })
}

func (r *release) reportOnly() {
	r.requireRefusal("could lock its clients out", "access.mode=enforced")
	r.changeRules("access.mode=report-only")
	require.NoError(r, r.lockOnce(r.connect(), "other"))
	await(r.T, "the denial is logged", func() bool { return strings.Contains(r.node.Log("lockd-"), "cert:app lacks") })
}

func (r *release) enforce() {
	r.changeRules("access.mode=enforced")
	require.ErrorIs(r, r.lockOnce(r.connect(), "other"), client.ErrDenied)
	require.ErrorIs(r, r.lockOnce(r.connectAs(jobName), "other"), client.ErrDenied)
	require.NoError(r, r.lockOnce(r.connectAs("admin"), "other"))
}

// upgradeToUnusableRules would otherwise go unnoticed until the next pod fails to start.
func (r *release) upgradeToUnusableRules() {
	r.requireRefusal(checkFailed,
		"access.rules[0].identities[0]=cert:a,access.rules[0].rights[0]=lock,access.rules[0].prefixes[0]=unlisted*")
	require.Contains(r, r.node.Log("lockd-upgrade-check"), `the prefix "unlisted*" ends in *`)
	require.NotContains(r, r.kubectl("get configmap lockd-access --output=yaml"), "unlisted")
}

const valuesWithCredentials = `access:
  issuers: [{issuer: %[1]q, audience: lockd, keySet: %[2]s}]
  secrets: [{name: cron, sha256: "%[3]x"}]
  quotas: [{identities: ["jwt:*"], sessions: 1000000}]
  rules:
    - {identities: ["cert:app"], rights: [lock, see], prefixes: [app/]}
    - {identities: ["secret:cron", "jwt:%[1]s/system:serviceaccount:default:*"], rights: [lock], prefixes: [video/]}
`

func (r *release) admitCredentials() {
	const secret = "credential-of-cron"
	keySet := r.kubectl("get --raw /openid/v1/jwks")
	values := fmt.Appendf(nil, valuesWithCredentials, apiServerURL, keySet, sha256.Sum256([]byte(secret)))
	r.changeRules("access.mode=enforced", "--values="+fixture.WriteFile(r, r.TempDir(), "values.yaml", values))
	require.Contains(r, r.kubectl("get configmap lockd-access --output=yaml"), "sessions: 1000000\n")
	for _, credential := range []string{secret, r.kubectl("create token default --audience=lockd")} {
		c := r.connectWithCredential(credential)
		require.NoError(r, r.lockOnce(c, "video/a"))
		require.ErrorIs(r, r.lockOnce(c, "app/a"), client.ErrDenied)
	}
}

func (r *release) fetchKeys() {
	const rules = ",access.rules[0].identities={cert:app},access.rules[0].rights={lock,see},access.rules[0].prefixes={app/}" +
		",access.rules[1].identities={jwt:" + apiServerURL + "/*},access.rules[1].rights={lock},access.rules[1].names={backup}"
	require.NoError(r, r.helm("upgrade", "--set="+fetchedKeys+clusterCA+bearerFile+rules))
	r.awaitRollout()
	c := r.connectWithCredential(r.kubectl("create token default --audience=lockd"))
	require.NoError(r, r.lockOnce(c, "backup"))
	require.ErrorIs(r, r.lockOnce(c, "backup-of-billing"), client.ErrDenied)

	r.changeRules("access.mode=enforced", "--set="+fetchedKeys+"#again"+bearerFile+rules,
		"--set-file=access.issuers[0].caBundle="+filepath.Join(r.plane.directory, "ca.pem"))
	r.awaitRollout()
	fetched := regexp.MustCompile(`fetched the keys.*#again`) // the earlier keys would serve the call too
	await(r.T, "the keys are fetched with caBundle", func() bool { return fetched.MatchString(r.node.Log("lockd-1")) })
	require.NoError(r, r.lockOnce(c, "backup"))
}

func (r *release) connectWithCredential(credential string) *client.Client {
	file := fixture.WriteFile(r, r.TempDir(), "credential", []byte(credential))
	return r.connectWith(client.WithTLS(&tls.Config{RootCAs: r.clientTLS.RootCAs}), client.WithCredentialFile(file))
}

// turnRulesOff forgets lockd access disable at first, which must only hold up the rollout.
func (r *release) turnRulesOff() {
	r.requireRefusal("lockd access disable", "access.mode=none")
	r.changeRules("access.mode=report-only")
	require.NoError(r, r.helm("upgrade", "--set=access.mode=none", "--wait=false"))
	r.awaitUnready("requires access rules", 3)
	require.NoError(r, r.connectAs(jobName).DisableRules(r.Context()))
}
