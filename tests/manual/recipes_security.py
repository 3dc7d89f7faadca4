"""The recipes of docs/operating/security.md."""

import re

from tests.lib.harness import expect
from tests.manual.hosts import eventually, expect_equal
from tests.manual.pages import SECURITY, section
from tests.manual.recipes_cluster import ORDERS, start_three_machines, write_orders

FOLDER = "/etc/moldau/security"


def recipe_secured_local_cluster(site):
    start, look = section(SECURITY, "Try it on one machine")
    (log_in,) = section(SECURITY, "Log in to the console")
    host = site.host("laptop").launch(start)
    host.node.wait_until(host.node.output)
    host.run(look)
    expect_equal(host.run(log_in).strip(), "User:admin")
    expect_equal(host.run("curl -s -o /dev/null -w '%{http_code}' https://127.0.0.1:9644/v1/whoami "
                          "--cacert cluster-data/security/ca.pem"), "401")
    host.variables["MOLDAU_PROFILE"] = "cluster-data/security/admin.properties"
    host.wait_until_safe()


def copy_certificates(admin, nodes):
    for node_id, host in enumerate(nodes, 1):
        for name in ("ca.pem", f"node{node_id}.pem"):
            admin.copy_to(host, f"{FOLDER}/{name}")


def recipe_new_secured_cluster(site):
    init, _ = section(SECURITY, "Set up a new secured cluster")
    admin, nodes = site.host("admin"), [site.host(f"kafka{number}") for number in (1, 2, 3)]
    printed = re.findall(r"^ +(\S*moldau (?:storage format|start) .*)", admin.run(init), re.M)
    expect_equal(len(printed), 2)
    copy_certificates(admin, nodes)
    for node_id, host in enumerate(nodes, 1):
        file = f"{FOLDER}/node{node_id}.properties"
        admin.copy_to(host, file)
        host.configure("moldau.http.listener=:9644\nmoldau.tls.reload.ms=200", file)
        host.launch("\n".join(printed).replace("nodeN", f"node{node_id}"))
    for host in nodes:
        host.wait_until_started()
    client = connect_a_client(site, admin, nodes)
    renew_certificates(admin, nodes, init)
    change_the_password(admin, nodes)
    eventually(lambda: client.values("orders"), ["order 1"])


def connect_a_client(site, admin, nodes):
    create_user, settings, use = section(SECURITY, "Connect a client")
    look = f"cluster --profile {FOLDER}/admin.properties"
    eventually(lambda: [broker["state"] for broker in admin.query(look)["brokers"]], ["up"] * 3)
    admin.run(create_user)
    client = site.host("client")
    admin.copy_to(client, f"{FOLDER}/ca.pem", "ca.pem")
    client.configure(settings, "client.properties")
    for host in nodes:
        command = f"topic list --command-config client.properties -b {host.name}:9092"
        eventually(lambda command=command: len(client.query(command)), 1)
    expect_equal(client.run(use), "order 1\n")
    client.variables["MOLDAU_PROFILE"] = "./client.properties"
    expect_equal(client.run("moldau consume orders --group billing --from beginning --exit"),
                 "order 1\n")
    client.run("moldau topic create forbidden", status=1)
    return client


def renew_certificates(admin, nodes, init):
    def served():
        return {admin.run(f"openssl s_client -connect {host.name}:9092 -verify_return_error "
                          f"-CAfile {FOLDER}/ca.pem >seen; openssl x509 -in seen -noout -serial")
                for host in nodes}

    before = served()
    admin.run(init)
    copy_certificates(admin, nodes)
    eventually(lambda: served() & before, set())


def change_the_password(admin, nodes):
    change, recover = section(SECURITY, "Change the admin's password")
    old = admin.path(f"{FOLDER}/admin-password").read_text().strip()
    profile = f"--profile {FOLDER}/admin.properties"

    def statuses(password):
        return [admin.run(f"curl -s -o /dev/null -w '%{{http_code}}' --cacert {FOLDER}/ca.pem "
                          f"-u admin:{password} https://{host.name}:9644/v1/whoami")
                for host in nodes]

    expect_equal(statuses(old), ["200"] * 3)
    admin.run(change)
    eventually(lambda: statuses(old), ["401"] * 3)
    eventually(lambda: statuses("new-password"), ["200"] * 3)
    admin.run(f"sed -i s/{old}/new-password/ {FOLDER}/admin.properties")
    admin.run(f"moldau user set admin --generate {profile}")
    eventually(lambda: statuses("new-password"), ["401"] * 3)
    nodes[0].run(recover)
    eventually(lambda: statuses("new-password"), ["200"] * 3)
    admin.run(f"moldau topic create allowed {profile}")


def recipe_open_cluster_to_tls(site):
    init, *steps = section(SECURITY, "From an open cluster to TLS without downtime")
    nodes, client = start_three_machines(site), site.host("client")
    client.run(init)
    copy_certificates(client, nodes)
    client.variables["MOLDAU_PROFILE"] = "./profile"
    client.configure("bootstrap.servers=a:9092,b:9092,c:9092", "profile")
    write_orders(client)
    for step in steps:
        if step is steps[-1]:
            client.configure("bootstrap.servers=a:9096,b:9096,c:9096\nsecurity.protocol=SSL\n"
                             f"ssl.truststore.type=PEM\nssl.truststore.location={FOLDER}/ca.pem",
                             "profile")
        for node_id, host in enumerate(nodes, 1):
            host.node.stop()
            client.run("echo meanwhile | moldau produce orders")
            host.configure(step, node_id=node_id)
            host.launch().wait_until_started()
            client.wait_until_safe()
    eventually(lambda: client.values("orders"), ORDERS + ["meanwhile"] * 9)
    for host in nodes:
        listening = host.run("ss -Hltn")
        expect(not re.search(r":909[23]\b", listening), f"a plain port is open: {listening}")
        for port in (9094, 9095):
            # With TLS 1.2 the handshake itself fails for lack of a client certificate.
            connect = f"openssl s_client -tls1_2 -connect {host.name}:{port}"
            client.run(f"{connect} -cert {FOLDER}/node1.pem")
            client.run(connect, status=1)
