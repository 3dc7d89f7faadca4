"""Logins of librdkafka, kcat and kafka-python, as tests/sasl/test_clients.py describes them."""

import subprocess
import sys
import time
import types

FIELDS = ("address", "protocol", "mechanism", "user", "secret", "ca", "identity")


def librdkafka_settings(case):
    settings = {"bootstrap.servers": case.address, "security.protocol": case.protocol}
    if case.protocol.endswith("SSL"):
        settings["ssl.ca.location"] = case.ca
    if case.protocol == "SSL":
        return settings | {"ssl.certificate.location": f"{case.identity}.crt",
                           "ssl.key.location": f"{case.identity}.key"}
    settings["sasl.mechanism"] = case.mechanism
    if case.mechanism == "OAUTHBEARER":
        return settings | {"oauth_cb": lambda _: (case.secret, time.time() + 3000)}
    return settings | {"sasl.username": case.user, "sasl.password": case.secret}


def confluent(case):
    import confluent_kafka

    ends = []

    def failed(error):
        if error.code() == confluent_kafka.KafkaError._AUTHENTICATION:
            ends.append("refused")

    producer = confluent_kafka.Producer({**librdkafka_settings(case), "error_cb": failed,
                                         "message.timeout.ms": 30000, "log_level": 0})
    producer.produce("logins", b"x", on_delivery=lambda error, _: ends.append(str(error or "ok")))
    while not ends:
        producer.poll(0.02)
    producer.purge()
    return ends[0]


def kcat(case):
    options = [f"-X{key}={value}" for key, value in librdkafka_settings(case).items()]
    done = subprocess.run(["kcat", "-P", "-t", "logins", "-b", case.address, *options], input="x\n",
                          capture_output=True, text=True, timeout=60, check=False)
    if done.returncode == 0:
        return "ok"
    return "refused" if "Authentication failed" in done.stderr else repr(done.stderr)


def kafkapython(case):
    import logging

    import kafka
    from kafka.net.sasl.oauth import AbstractTokenProvider

    class Tokens(AbstractTokenProvider):
        def token(self):
            return case.secret

    # It tries again after a refusal, and tells of it only in its log.
    heard = []
    handler = logging.Handler(logging.WARNING)
    handler.emit = lambda record: heard.append(record.getMessage())
    logging.getLogger("kafka").handlers = [handler]
    settings = {"ssl_certfile": f"{case.identity}.crt", "ssl_keyfile": f"{case.identity}.key"}
    if case.mechanism:
        settings = {"sasl_mechanism": case.mechanism, "sasl_plain_username": case.user,
                    "sasl_plain_password": case.secret, "sasl_oauth_token_provider": Tokens()}
    try:
        producer = kafka.KafkaProducer(bootstrap_servers=case.address, ssl_cafile=case.ca,
                                       security_protocol=case.protocol, bootstrap_timeout_ms=3000,
                                       **settings)
        producer.send("logins", b"x").get(30)
        producer.close()
    except kafka.errors.KafkaError as error:
        told = f"{error!r} {heard}"
        return "refused" if "SaslAuthenticationFailed" in told else told
    return "ok"


if __name__ == "__main__":
    attempt = {"confluent": confluent, "kcat": kcat, "kafkapython": kafkapython}[sys.argv[1]]
    for line in sys.stdin:
        values = dict(zip(FIELDS, line.rstrip("\n").split("\t"), strict=True))
        print(attempt(types.SimpleNamespace(**values)), flush=True)
