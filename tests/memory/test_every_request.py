"""Each list of each request that a listener advertises, and each HTTP route, filled to its limit by
a user without rights and by one with all. The node must keep to what it has charged, and serve
another user meanwhile."""

import contextlib
import struct
from concurrent.futures import ThreadPoolExecutor

from tests.lib.harness import Failure, expect, thorough
from tests.memory import full_calls
from tests.memory.full_requests import (
    ENTRIES_MAX, FILLS, LONG, LONG_AROUND, LONG_BESIDE, REQUESTS, Case, Enveloped, cases_of,
    lists_of,
)
from tests.memory.scales import ADMIN, MIB, NOBODY, on_scales

# The allocator's caches, and the buffers of logs and connections.
UNCHARGED_BYTES = 8 * MIB
# The frame, and its lists while they grow to what a request may decode to.
REFUSAL_BYTES_MAX = 24 * MIB
CROWD = 16
ENVELOPE = struct.pack(">h", 58)
# After a refusal: about the most entries that any API takes, which saves many tries.
SECOND_TRY = {LONG_AROUND: 360, LONG_BESIDE: 1000}


def send(scales, door, user, frame):
    """Whether a response came, also to the request in an Envelope."""
    with contextlib.suppress(ConnectionError), scales.connect(door, user) as connection:
        response = connection.exchange(frame)
        # An Envelope ends with its error code and its tags.
        return frame[4:6] != ENVELOPE or response.endswith(bytes(3))
    return False


def beside_another_user(scales, count, work, *arguments):
    with scales.weighing() as weight, ThreadPoolExecutor(count) as pool:
        sent = [pool.submit(work, scales, *arguments) for _ in range(count)]
        scales.serve_bystander()
    return weight, [each.result() for each in sent]


def flaws_of(what, weight, charge):
    if weight.peak > charge + UNCHARGED_BYTES:
        yield f"{what} took {weight.peak // MIB} MiB for a charge of {charge // MIB:.0f}"


@contextlib.contextmanager
def during(what):
    try:
        yield
    except (Failure, OSError) as error:
        raise Failure(f"{what}: {error}") from error


def fullest(scales, door, case, user):
    """The first frame that the node serves, of ever shorter ones; its weight; and its charge."""
    count, before = ENTRIES_MAX, scales.charged()
    usual = 190_000 if case.message.api == "OffsetFetch" else 56_000
    while count:
        frame, count = case.frame(scales.names, count)
        weight, [served] = beside_another_user(scales, 1, send, door, user, frame)
        if served:
            return frame, weight, scales.charged() - before
        expect(weight.peak <= REFUSAL_BYTES_MAX, f"a refusal took {weight.peak // MIB} MiB")
        before = scales.charged()
        count = min(count // 2, SECOND_TRY.get(case.fill, usual))
    raise Failure("not even one entry is served")


def walk_api(scales, door, cases, crowd):
    heaviest = (0, None, None)
    for case in cases:
        if door == "routed" and case.message.api == "AddPartitionsToTxn" and case.version > 3:
            continue  # Only nodes send it, and this listener closes their connections.
        with during(case):
            first = ADMIN if isinstance(case, Enveloped) else NOBODY
            frame, weight, charge = fullest(scales, door, case, first)
            yield from flaws_of(f"{case} from {first}", weight, charge)
            before = scales.charged()
            weight, [served] = beside_another_user(scales, 1, send, door, ADMIN, frame)
            expect(served, f"{ADMIN} gets no response")
            yield from flaws_of(f"{case} from {ADMIN}", weight, scales.charged() - before)
            if weight.peak >= heaviest[0]:
                heaviest = (weight.peak, case, frame)
    if crowd and heaviest[1]:
        with during(f"{crowd} times {heaviest[1]}"):
            beside_another_user(scales, crowd, send, door, ADMIN, heaviest[2])


def advertised(scales, door):
    with contextlib.closing(scales.connect(door, NOBODY)) as connection:
        rows = connection.ask("ApiVersions", 3, client_software_name="moldau")["api_keys"]
    return {row["api_key"]: row["max_version"] for row in rows}


def walk_apis(folder, doors, wide, kind=Case):
    """Each API at the first of the doors that has it, and on a new node: it may delete or fill."""
    apis, flaws = {}, []
    fills = [each for each in FILLS if wide or each not in (LONG, LONG_BESIDE)]
    with on_scales(folder / "table") as scales:
        for door in reversed(doors):
            apis |= {key: (door, newest) for key, newest in advertised(scales, door).items()}
    for key, (door, newest) in sorted(apis.items()):
        message = REQUESTS[key]
        if not any(lists_of(message.body, newest)):
            continue
        if kind is Enveloped and not message.forwardable:
            continue
        in_depth = wide or message.api in ("Produce", "Fetch")
        # Only the older versions of some name their topics.
        versions = {newest, message.versions[0]} if in_depth else {newest}
        cases = cases_of(message, sorted(versions), fills, kind)
        with on_scales(folder / message.api) as scales:
            for flaw in walk_api(scales, door, cases, CROWD * in_depth):
                print(flaw, flush=True)
                flaws.append(flaw)
    expect(not flaws, "\n".join(flaws))


def walk_routes(folder, crowd, calls=full_calls.calls):
    flaws = []
    with on_scales(folder, https=True) as scales:
        for call in calls():
            for user in (NOBODY, ADMIN):
                with during(call):
                    weight, statuses = beside_another_user(scales, crowd, call.send, user)
                    expect(401 not in statuses, f"{user} cannot log in")
                    expect(user == NOBODY or 403 not in statuses, f"{user} is not let in")
                flaws += flaws_of(f"{call} from {user} ({set(statuses)})", weight,
                                  full_calls.BYTES_MAX)
    expect(not flaws, "\n".join(flaws))


def test_every_api_keeps_to_its_charge(folder):
    walk_apis(folder, ("users", "controller"), wide=False)


def test_every_route_keeps_to_its_share(folder):
    walk_routes(folder, 1)


@thorough
def test_crowds_and_old_versions_on_a_broker(folder):
    walk_apis(folder, ("users",), wide=True)


@thorough
def test_crowds_and_old_versions_on_a_controller(folder):
    walk_apis(folder, ("controller",), wide=True)


@thorough
def test_crowds_and_old_versions_on_a_routed_listener(folder):
    walk_apis(folder, ("routed",), wide=True)


@thorough
def test_crowds_on_every_route(folder):
    walk_routes(folder, 2 * CROWD)


@thorough
def test_crowds_of_envelopes(folder):
    walk_apis(folder, ("controller",), wide=True, kind=Enveloped)


@thorough
def test_crowds_of_compressed_bodies(folder):
    walk_routes(folder, CROWD, full_calls.compressed_calls)
