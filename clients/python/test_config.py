"""LOCKD_CONFIG, and the JSON file beside the one that it names."""

import json
import os
import pathlib
import ssl
import traceback

import pytest

import lockd
from lockd._settings import read_settings

VECTORS = json.loads((pathlib.Path(__file__).parents[1] / "vectors-config.json").read_text())
MINIMAL = {"version": 1, "urls": ["127.0.0.1:1"]}


@pytest.fixture
def file(tmp_path, monkeypatch):
    monkeypatch.setenv("LOCKD_CONFIG", str(tmp_path / "lockd.yaml"))
    return tmp_path / "lockd.json"


def test_the_default_client_follows_the_variable_and_reads_each_file_once(member, tmp_path, monkeypatch):
    monkeypatch.delenv("LOCKD_URLS")
    for named, read in ("a.yaml", "a.json"), ("b.yml", "b.json"), ("c.conf", "c.conf.json"):
        fields = {"version": 1, "urls": [f"{member.url}/{read}"], "tls-ca": None, "unknown": 1}
        (tmp_path / read).write_text(json.dumps(fields) + "\r\n", "utf-8-sig")
        monkeypatch.setenv("LOCKD_CONFIG", str(tmp_path / named))
        lockd.lock("a").acquire().release()
        (tmp_path / read).unlink()
        lockd.lock_all(["a"]).acquire().release()
        assert any(path.startswith(f"/{read}/") for path in member.paths)
        with pytest.raises(ValueError, match=f"{read}.*lockd access export"):
            lockd.Client()


def test_each_setting_comes_from_the_argument_the_variable_or_the_file(file, monkeypatch):
    paths = {"tls-ca": "/ca", "tls-cert": "cert", "tls-key": "key", "credential-file": "secret"}
    file.write_text(json.dumps(MINIMAL | paths))
    monkeypatch.setenv("LOCKD_TLS_KEY", "/variable")
    settings = read_settings(None, None, None)
    assert settings.tls == ("/ca", str(file.with_name("cert")), "/variable")
    assert settings.credential_file.path == str(file.with_name("secret"))
    monkeypatch.setenv("LOCKD_CREDENTIAL_FILE", "/variable")
    assert read_settings(None, None, None).credential_file.path == "/variable"
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    assert read_settings(None, context, "/argument")[1:] == (context, ("/argument", "credential_file"))


def test_two_dots_after_a_symbolic_link_lead_where_the_system_goes(tmp_path, monkeypatch):
    (tmp_path / "team/release").mkdir(parents=True)
    (tmp_path / "current").symlink_to("team/release")
    (tmp_path / "team/lockd.json").write_text(json.dumps(MINIMAL | {"credential-file": "secret"}))
    (tmp_path / "team/secret").write_text("secret")
    monkeypatch.setenv("LOCKD_CONFIG", f"{tmp_path}/current/../lockd.yaml")
    assert "127.0.0.1:1" in repr(lockd.Client())


def test_the_variable_overrides_the_switch_for_tls(file, monkeypatch):
    file.write_text(json.dumps(MINIMAL | {"tls": True}))
    assert "https:" in repr(lockd.Client())
    monkeypatch.setenv("LOCKD_TLS", "false")
    assert "http:" in repr(lockd.Client())


def test_endpoints_that_other_clients_would_follow_cause_a_warning(file, monkeypatch, caplog):
    file.write_text(json.dumps(MINIMAL))
    monkeypatch.setenv("LOCKD_ENDPOINTS", "127.0.0.1:2")
    lockd.Client()
    assert f"{file} although LOCKD_ENDPOINTS" in caplog.text


def test_with_addresses_the_file_is_not_read(file, monkeypatch):
    file.write_text("nonsense")
    lockd.Client("127.0.0.1:1")
    monkeypatch.setenv("LOCKD_URLS", "127.0.0.1:1")
    lockd.Client()


@pytest.mark.parametrize(("content", "word"), VECTORS["refused"])
def test_a_wrong_file_is_named_with_its_key(file, content, word):
    file.write_text(content if isinstance(content, str) else json.dumps(content))
    with pytest.raises(ValueError, match=word) as caught:
        lockd.lock("a")
    assert str(file) in str(caught.value)


@pytest.mark.parametrize("variable", ["LOCKD_CONFIG", "LOCKD_URLS", "LOCKD_TLS", "LOCKD_TLS_CA", "LOCKD_TLS_KEY"])
def test_a_traceback_shows_a_mistyped_path_but_no_secret(variable, monkeypatch):
    monkeypatch.delenv("LOCKD_URLS", raising=False)
    monkeypatch.setenv("LOCKD_TLS_CERT", "client.pem")
    monkeypatch.setenv("LOCKD_TLS_KEY", "client.key")
    paths = VECTORS["paths"] if variable == "LOCKD_TLS_KEY" else []
    for value in VECTORS["secrets"] + paths:
        monkeypatch.setenv(variable, value)
        with pytest.raises(ValueError, match=r"LOCKD_|urls") as caught:
            lockd.Client()
        text = "".join(traceback.format_exception(caught.type, caught.value, caught.tb))
        assert value in text if value in paths else "hush" not in text.lower()


def test_a_large_file_a_pipe_and_a_directory_are_refused(file, monkeypatch):
    file.write_text(json.dumps(MINIMAL) + " " * 2**20)
    with pytest.raises(ValueError, match="1 MiB"):
        lockd.Client()
    file.unlink()
    os.mkfifo(file)
    with pytest.raises(ValueError, match="regular file"):
        lockd.Client()
    monkeypatch.setenv("LOCKD_CONFIG", str(file.parent))
    with pytest.raises(ValueError, match=f"set it to {file.parent}/lockd.yaml"):
        lockd.Client()
