# Three members on one machine, for development. They use no TLS and no access rules, and publish their ports only on
# loopback: the ports of "lockd dev", so the clients on this machine need no settings.
name: lockd

x-member: &member
  image: ${IMAGE:?set IMAGE to the name of the lockd image}
  command:
    - serve
    - --insecure
    - --data=/var/lib/lockd
    - --peers=1=lockd1:7401,2=lockd2:7401,3=lockd3:7401
    - --peer-listen=:7401
    - --listen=:7400
    - --http-listen=:7402
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  restart: unless-stopped

services:
  lockd1:
    <<: *member
    environment: {LOCKD_ID: "1", LOCKD_ADVERTISE: "127.0.0.1:7400", LOCKD_ADVERTISE_HTTP: "127.0.0.1:7402"}
    ports: ["127.0.0.1:7400:7400", "127.0.0.1:7402:7402"]
    volumes: ["data1:/var/lib/lockd"]
  lockd2:
    <<: *member
    environment: {LOCKD_ID: "2", LOCKD_ADVERTISE: "127.0.0.1:7410", LOCKD_ADVERTISE_HTTP: "127.0.0.1:7412"}
    ports: ["127.0.0.1:7410:7400", "127.0.0.1:7412:7402"]
    volumes: ["data2:/var/lib/lockd"]
  lockd3:
    <<: *member
    environment: {LOCKD_ID: "3", LOCKD_ADVERTISE: "127.0.0.1:7420", LOCKD_ADVERTISE_HTTP: "127.0.0.1:7422"}
    ports: ["127.0.0.1:7420:7400", "127.0.0.1:7422:7402"]
    volumes: ["data3:/var/lib/lockd"]

volumes:
  data1:
  data2:
  data3:
