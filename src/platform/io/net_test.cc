// Sockets of the real runtime, over the loopback.
#include "rt/net.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <memory>
#include <poll.h>
#include <string>
#include <sys/resource.h>
#include <unistd.h>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "io/internal/address.h"
#include "io/internal/descriptor.h"
#include "io/internal/tcp_connection.h"
#include "io/internal/testing.h"
#include "io/runtime.h"
#include "rt/call.h"
#include "rt/disk.h"
#include "rt/scope.h"
#include "rt/sleep.h"

namespace moldau::io {
namespace {

using internal::run;
using internal::TemporaryFolder;
using namespace std::chrono_literals;

constexpr base::Duration kConnectMax = 2min;

std::vector<std::byte> payload(std::size_t size) {
  std::vector<std::byte> bytes(size);
  for (std::size_t i = 0; i < size; ++i) bytes[i] = static_cast<std::byte>((i * 31) ^ (i >> 8));
  return bytes;
}

rt::Task<bool> receive_all(rt::Connection& connection, base::MutableBytes into) {
  while (!into.empty()) {
    const auto count = co_await connection.receive(into);
    if (!count) co_return false;
    into = into.subspan(*count);
  }
  co_return true;
}

// Echoes until the peer ends.
rt::Task<> echo(rt::ConnectionPtr connection) {
  std::vector<std::byte> buffer(16 << 10);
  for (;;) {
    const auto count = co_await connection->receive(buffer);
    if (!count) break;
    const auto sent = co_await connection->send(base::Bytes(buffer).first(*count));
    if (!sent) break;
    EXPECT_EQ(*sent, *count);
  }
}

rt::Task<> serve_echo(rt::Listener& listener, rt::Scope& scope) {
  for (;;) {
    auto connection = co_await listener.accept(scope.token());
    if (!connection) {
      EXPECT_EQ(connection.error().code, rt::IoErrorCode::kStopped);
      break;
    }
    scope.spawn(echo(std::move(*connection)));
  }
}

rt::Task<> echo_round(rt::Loop& loop, rt::Endpoint to, std::size_t size) {
  auto connection = co_await loop.net().connect(to, kConnectMax, {});
  CO_ASSERT(connection.has_value());
  EXPECT_EQ((*connection)->peer(), to);
  EXPECT_NE((*connection)->local().port, 0);
  const std::vector<std::byte> sent = payload(size);
  std::vector<std::byte> received(size);
  rt::Scope scope(loop);
  scope.spawn([](rt::Connection& c, base::Bytes bytes) -> rt::Task<> {
    const auto count = co_await c.send(bytes);
    EXPECT_EQ(count.value_or(0), bytes.size());
  }(**connection, sent));
  EXPECT_TRUE(co_await receive_all(**connection, received));
  EXPECT_TRUE(sent == received);
  co_await scope.join();
}

rt::Task<> echo_over(rt::Loop& loop, std::string host) {
  auto listener = co_await loop.net().listen({.host = host, .port = 0});
  CO_ASSERT(listener.has_value());
  const rt::Endpoint local = (*listener)->local();
  EXPECT_EQ(local.host, host);
  EXPECT_NE(local.port, 0);
  rt::Scope scope(loop);
  scope.spawn(serve_echo(**listener, scope));
  for (const std::size_t size : {1UZ, 1000UZ, 8UZ << 20}) co_await echo_round(loop, local, size);
  co_await scope.stop_and_join();
}

rt::Task<> echo_v4(Runtime& runtime) { co_await echo_over(runtime.loop(0), "127.0.0.1"); }
rt::Task<> echo_v6(Runtime& runtime) { co_await echo_over(runtime.loop(0), "::1"); }
TEST(Net, SendsAndReceivesOverIpv4) { run(1, echo_v4); }
TEST(Net, SendsAndReceivesOverIpv6) { run(1, echo_v6); }

rt::Task<> echo_any(Runtime& runtime) {
  rt::Loop& loop = runtime.loop(0);
  for (const char* all : {"", "0.0.0.0", "::"}) {
    auto listener = co_await loop.net().listen({.host = all, .port = 0});
    CO_ASSERT(listener.has_value());
    const std::uint16_t port = (*listener)->local().port;
    // ACLs, connection limits and the audit trail take the peer's address from here.
    for (const char* host : {"127.0.0.1", "::1"}) {
      const auto client =
          co_await loop.net().connect({.host = host, .port = port}, kConnectMax, {});
      CO_ASSERT(client.has_value());
      const auto served = co_await (*listener)->accept({});
      CO_ASSERT(served.has_value());
      EXPECT_EQ((*served)->peer().host, host);
    }
    rt::Scope scope(loop);
    scope.spawn(serve_echo(**listener, scope));
    co_await echo_round(loop, {.host = "127.0.0.1", .port = port}, 10);
    co_await echo_round(loop, {.host = "::1", .port = port}, 10);
    co_await scope.stop_and_join();
  }
}
TEST(Net, EachNameOfAllAddressesListensOnBothFamilies) { run(1, echo_any); }

rt::Task<> use_names(Runtime& runtime) {
  rt::Loop& loop = runtime.loop(0);
  auto listener = co_await loop.net().listen({.host = "localhost", .port = 0});
  CO_ASSERT(listener.has_value());
  const std::uint16_t port = (*listener)->local().port;
  const auto found = co_await loop.net().resolve({.host = "localhost", .port = port});
  CO_ASSERT(found.has_value());
  EXPECT_NE(std::ranges::find(*found, (*listener)->local()), found->end());
  auto connection =
      co_await loop.net().connect({.host = "localhost", .port = port}, kConnectMax, {});
  EXPECT_TRUE(connection.has_value());
  const auto numeric = co_await loop.net().resolve({.host = "10.1.2.3", .port = 7});
  CO_ASSERT(numeric.has_value());
  EXPECT_EQ(*numeric, (std::vector<rt::Endpoint>{{.host = "10.1.2.3", .port = 7}}));
  const auto unknown = co_await loop.net().resolve({.host = "no such host", .port = 7});
  EXPECT_FALSE(unknown.has_value());
  EXPECT_FALSE(loop.net().host_name().empty());
}
TEST(Net, ResolvesNames) { run(1, use_names); }

struct Pair {
  rt::ConnectionPtr client;
  rt::ConnectionPtr server;
};

rt::Task<Pair> connected(rt::Loop& loop) {
  Pair pair;
  auto listener = co_await loop.net().listen({.host = "127.0.0.1", .port = 0});
  EXPECT_TRUE(listener.has_value());
  if (!listener) co_return pair;
  auto client = co_await loop.net().connect((*listener)->local(), kConnectMax, {});
  auto server = co_await (*listener)->accept({});
  EXPECT_TRUE(client.has_value());
  EXPECT_TRUE(server.has_value());
  pair.client = std::move(*client);
  pair.server = std::move(*server);
  co_return pair;
}

rt::Task<> gathered_send(Runtime& runtime) {
  Pair pair = co_await connected(runtime.loop(0));
  // More slices than one system call takes, empty ones among them.
  const std::vector<std::byte> all = payload(500 * 7);
  std::vector<base::Bytes> slices;
  for (std::size_t i = 0; i < 500; ++i) {
    slices.push_back(base::Bytes(all).subspan(i * 7, 7));
    if (i % 50 == 0) slices.emplace_back();
  }
  const auto sent = co_await pair.client->send(slices);
  EXPECT_EQ(sent.value_or(0), all.size());
  std::vector<std::byte> received(all.size());
  EXPECT_TRUE(co_await receive_all(*pair.server, received));
  EXPECT_TRUE(received == all);
  const auto nothing = co_await pair.client->send(base::Bytes{});
  EXPECT_EQ(nothing.value_or(1), 0U);
}
TEST(Net, SendsManySlicesAsOne) { run(1, gathered_send); }

rt::Task<> expect_receive_error(rt::Connection& connection, rt::IoErrorCode code) {
  std::vector<std::byte> buffer(100);
  const auto received = co_await connection.receive(buffer);
  EXPECT_FALSE(received.has_value());
  if (!received) EXPECT_EQ(received.error().code, code);
}

rt::Task<> close_ends_operations(Runtime& runtime) {
  rt::Loop& loop = runtime.loop(0);
  Pair pair = co_await connected(loop);
  rt::Scope scope(loop);
  scope.spawn(expect_receive_error(*pair.client, rt::IoErrorCode::kClosed));
  const std::vector<std::byte> much = payload(64 << 20);
  scope.spawn([](rt::Connection& c, base::Bytes bytes) -> rt::Task<> {
    const auto sent = co_await c.send(bytes);  // the peer does not read
    EXPECT_FALSE(sent.has_value());
    if (!sent) EXPECT_EQ(sent.error().code, rt::IoErrorCode::kClosed);
  }(*pair.client, much));
  co_await rt::sleep_for(loop, 1ms);
  pair.client->close();
  pair.client->close();
  co_await scope.join();
  co_await expect_receive_error(*pair.client, rt::IoErrorCode::kClosed);
  EXPECT_EQ(loop.stats().connections, 1U);
  pair.server.reset();
  EXPECT_EQ(loop.stats().connections, 0U);
}
TEST(Net, CloseEndsWhatIsInFlight) { run(1, close_ends_operations); }

rt::Task<> peer_ends(Runtime& runtime) {
  rt::Loop& loop = runtime.loop(0);
  Pair pair = co_await connected(loop);
  // The end comes together with the last bytes, and must be seen although no second event follows.
  const auto sent = co_await pair.client->send(base::as_bytes("last"));
  EXPECT_TRUE(sent.has_value());
  pair.client.reset();
  std::vector<std::byte> buffer(100);
  const auto received = co_await pair.server->receive(buffer);
  EXPECT_EQ(received.value_or(0), 4U);
  co_await expect_receive_error(*pair.server, rt::IoErrorCode::kClosed);

  // The same while a receive waits: bytes and end are one event.
  Pair waiting = co_await connected(loop);
  rt::Scope scope(loop);
  scope.spawn([](rt::Connection& connection) -> rt::Task<> {
    std::array<std::byte, 100> into{};
    const auto count = co_await connection.receive(into);
    EXPECT_EQ(count.value_or(0), 4U);
    co_await expect_receive_error(connection, rt::IoErrorCode::kClosed);
  }(*waiting.server));
  co_await rt::sleep_for(loop, 1ms);
  EXPECT_TRUE((co_await waiting.client->send(base::as_bytes("last"))).has_value());
  waiting.client.reset();
  co_await scope.join();
}
TEST(Net, SeesThatThePeerEnded) { run(1, peer_ends); }

rt::Task<> wait_without_memory(Runtime& runtime) {
  rt::Loop& loop = runtime.loop(0);
  Pair pair = co_await connected(loop);
  rt::Scope scope(loop);
  bool came = false;
  scope.spawn([](rt::Connection& connection, bool& told) -> rt::Task<> {
    const auto count = co_await connection.receive(base::MutableBytes());
    EXPECT_EQ(count.value_or(1), 0U);
    told = true;
  }(*pair.server, came));
  co_await rt::sleep_for(loop, 1ms);
  EXPECT_FALSE(came);
  EXPECT_TRUE((co_await pair.client->send(base::as_bytes("last"))).has_value());
  co_await scope.join();
  // It has taken nothing, and does not wait while there is something.
  std::array<std::byte, 2> into{};
  for (int i = 0; i < 2; ++i) {
    const auto again = co_await pair.server->receive(base::MutableBytes());
    EXPECT_EQ(again.value_or(1), 0U);
    const auto received = co_await pair.server->receive(into);
    EXPECT_EQ(received.value_or(0), 2U);
  }
  EXPECT_EQ(base::as_text(into), "st");
  pair.client.reset();
  auto end = co_await pair.server->receive(base::MutableBytes());
  if (end) end = co_await pair.server->receive(into);
  EXPECT_FALSE(end.has_value());
}
TEST(Net, ReceivingIntoNothingWaitsForBytes) { run(1, wait_without_memory); }

rt::Task<> receive_in_steps(Runtime& runtime) {
  Pair pair = co_await connected(runtime.loop(0));
  std::string sent;
  for (int number = 0; number < 3000; ++number) sent += std::to_string(number);
  EXPECT_TRUE((co_await pair.server->send(base::as_bytes(sent))).has_value());
  pair.server.reset();
  std::string received;
  for (std::size_t step = 1; co_await pair.client->receive({}); step = step * 7 % 2501) {
    std::vector<std::byte> into(step);
    const auto count = co_await pair.client->receive(into);
    if (!count) break;
    received += base::as_text(base::Bytes(into).first(*count));
  }
  EXPECT_EQ(received, sent);
}
TEST(Net, AClientGetsWhatWasReadAheadBeforeTheEnd) { run(1, receive_in_steps); }

// The kernel picks this port for no other process, but a listener may ask for it by its number.
struct HeldPort {
  internal::Descriptor socket;
  rt::Endpoint endpoint;  // on 127.0.0.1
};

HeldPort hold_a_port(const std::string& host) {
  internal::Descriptor socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const auto address = internal::numeric_address({.host = host}).value_or(internal::Address());
  const int on = 1;
  EXPECT_EQ(::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), 0);
  EXPECT_EQ(::bind(socket.get(), address.get(), address.length), 0);
  const std::uint16_t port = internal::local_address(socket.get()).endpoint().port;
  return {.socket = std::move(socket), .endpoint = {.host = "127.0.0.1", .port = port}};
}

rt::Task<> connect_failures(Runtime& runtime) {
  rt::Loop& loop = runtime.loop(0);
  const HeldPort held = hold_a_port("0.0.0.0");
  const rt::Endpoint& gone = held.endpoint;
  {
    auto listener = co_await loop.net().listen(gone);
    CO_ASSERT(listener.has_value());
    const auto again = co_await loop.net().listen({.host = "127.0.0.2", .port = gone.port});
    EXPECT_TRUE(again.has_value());
    const auto wider = co_await loop.net().listen({.host = "0.0.0.0", .port = gone.port});
    EXPECT_FALSE(wider.has_value());
    if (!wider) EXPECT_EQ(wider.error().code, rt::IoErrorCode::kAddressInUse);
  }
  const auto refused = co_await loop.net().connect(gone, kConnectMax, {});
  EXPECT_FALSE(refused.has_value());
  if (!refused) EXPECT_EQ(refused.error().code, rt::IoErrorCode::kRefused);
  const auto foreign = co_await loop.net().listen({.host = "192.0.2.1", .port = 0});
  EXPECT_FALSE(foreign.has_value());
}
TEST(Net, SaysWhyItCouldNotConnectOrListen) { run(1, connect_failures); }

// A listener with a full backlog leaves a connect hanging: SYNs are dropped.
rt::Task<> connect_hangs(Runtime& runtime) {
  rt::Loop& loop = runtime.loop(0);
  const HeldPort full = hold_a_port("127.0.0.1");
  CO_ASSERT(::listen(full.socket.get(), 1) == 0);
  const auto waiting = co_await loop.net().connect(full.endpoint, kConnectMax, {});
  CO_ASSERT(waiting.has_value());
  pollfd arrived{.fd = full.socket.get(), .events = POLLIN, .revents = 0};
  while (::poll(&arrived, 1, 0) != 1) co_await rt::sleep_for(loop, 1ms);
  CO_ASSERT(::listen(full.socket.get(), 0) == 0);
  rt::Scope scope(loop);
  scope.spawn([](rt::Loop& l, rt::Endpoint to, rt::StopToken token) -> rt::Task<> {
    const auto result = co_await l.net().connect(to, 1h, token);
    CO_ASSERT(!result.has_value());
    EXPECT_EQ(result.error().code, rt::IoErrorCode::kStopped);
  }(loop, full.endpoint, scope.token()));
  co_await rt::sleep_for(loop, 5ms);
  co_await scope.stop_and_join();
  const auto late = co_await loop.net().connect(full.endpoint, 2ms, {});
  CO_ASSERT(!late.has_value());
  EXPECT_EQ(late.error().code, rt::IoErrorCode::kTimedOut);
  EXPECT_EQ(late.error().os_error, 0) << "the deadline ends it, and not the kernel";
}
TEST(Net, AConnectEndsByStopAndByTime) { run(1, connect_hangs); }

rt::Task<> accept_stops(Runtime& runtime) {
  rt::Loop& loop = runtime.loop(0);
  auto listener = co_await loop.net().listen({.host = "127.0.0.1", .port = 0});
  CO_ASSERT(listener.has_value());
  rt::Scope scope(loop);
  scope.spawn([](rt::Listener& l) -> rt::Task<> {
    const auto result = co_await l.accept({});
    EXPECT_FALSE(result.has_value());
    if (!result) EXPECT_EQ(result.error().code, rt::IoErrorCode::kStopped);
  }(**listener));
  co_await rt::sleep_for(loop, 1ms);
  (*listener)->close();
  co_await scope.join();
}
TEST(Net, CloseEndsAnAccept) { run(1, accept_stops); }

// One loop's share of an endpoint. Its listener and connections live and die on that loop.
struct Share {
  std::unique_ptr<rt::Listener> listener;
  rt::StopSource stop;
  std::vector<rt::ConnectionPtr> accepted;
};

rt::Task<bool> open_share(rt::Loop& loop, Share& share, rt::Endpoint endpoint) {
  auto listener = co_await loop.net().listen(std::move(endpoint));
  EXPECT_TRUE(listener.has_value());
  if (!listener) co_return false;
  share.listener = std::move(*listener);
  co_return true;
}

rt::Task<> accept_share(Share& share) {
  for (;;) {
    auto connection = co_await share.listener->accept(rt::StopToken(share.stop));
    if (!connection) break;
    share.accepted.push_back(std::move(*connection));
    const auto sent = co_await share.accepted.back()->send(base::as_bytes("x"));
    EXPECT_TRUE(sent.has_value());
  }
}

rt::Task<> stop_share(Share& share) {
  share.stop.request_stop();
  co_return;
}

rt::Task<std::size_t> close_share(Share& share) {
  const std::size_t count = share.accepted.size();
  share.listener.reset();
  share.accepted.clear();
  co_return count;
}

rt::Task<> spread(Runtime& runtime) {
  constexpr std::size_t kConnections = 24;
  rt::Loop& here = runtime.loop(0);
  std::array<Share, 3> shares;
  const HeldPort held = hold_a_port("127.0.0.1");
  const rt::Endpoint& endpoint = held.endpoint;
  rt::Scope scope(here);
  for (std::size_t i = 0; i < shares.size(); ++i) {
    rt::Loop& to = runtime.loop(i);
    CO_ASSERT(co_await rt::call(here, to, open_share(to, shares[i], endpoint)));
    scope.spawn(rt::call(here, to, accept_share(shares[i])));
  }
  std::vector<rt::ConnectionPtr> clients;
  for (std::size_t i = 0; i < kConnections; ++i) {
    auto client = co_await here.net().connect(endpoint, kConnectMax, {});
    CO_ASSERT(client.has_value());
    clients.push_back(std::move(*client));
    std::array<std::byte, 1> one{};
    EXPECT_TRUE(co_await receive_all(*clients.back(), one));
  }
  std::array<std::size_t, 3> counts{};
  for (std::size_t i = 0; i < shares.size(); ++i) {
    co_await rt::call(here, runtime.loop(i), stop_share(shares[i]));
  }
  co_await scope.join();
  for (std::size_t i = 0; i < shares.size(); ++i) {
    counts[i] = co_await rt::call(here, runtime.loop(i), close_share(shares[i]));
  }
  // The clients are connections of loop 0 as well: the accepted ones belong on the others.
  EXPECT_EQ(counts[0] + counts[1] + counts[2], kConnections);
  EXPECT_LE(counts[0], 4U);
  EXPECT_GE(counts[1], kConnections / 2 - 4);
  EXPECT_GE(counts[2], kConnections / 2 - 4);
  const auto refused = co_await here.net().connect(endpoint, kConnectMax, {});
  EXPECT_FALSE(refused.has_value());
}
TEST(Net, LoopsShareTheConnectionsOfAnEndpoint) { run(3, spread); }

rt::Task<> close_with_arrivals(Runtime& runtime) {
  constexpr std::size_t kConnections = 5;
  rt::Loop& here = runtime.loop(0);
  rt::Loop& there = runtime.loop(1);
  std::array<Share, 2> shares;
  CO_ASSERT(co_await rt::call(here, there,
                              open_share(there, shares[1], {.host = "127.0.0.1", .port = 0})));
  const rt::Endpoint endpoint = shares[1].listener->local();
  std::vector<rt::ConnectionPtr> clients;
  for (std::size_t i = 0; i < kConnections; ++i) {
    auto client = co_await here.net().connect(endpoint, kConnectMax, {});
    CO_ASSERT(client.has_value());
    clients.push_back(std::move(*client));
  }
  CO_ASSERT(co_await open_share(here, shares[0], endpoint));
  rt::Scope scope(here);
  scope.spawn(accept_share(shares[0]));
  EXPECT_EQ(co_await rt::call(here, there, close_share(shares[1])), 0U);
  for (const rt::ConnectionPtr& client : clients) {
    std::array<std::byte, 1> one{};
    EXPECT_TRUE(co_await receive_all(*client, one));
  }
  shares[0].stop.request_stop();
  co_await scope.join();
  EXPECT_EQ(co_await close_share(shares[0]), kConnections);
}
// They used to be dropped.
TEST(Net, ConnectionsOfAListenerThatClosesGoToTheOthers) { run(2, close_with_arrivals); }

rt::Task<> send_a_file(Runtime& runtime) {
  rt::Loop& loop = runtime.loop(0);
  const TemporaryFolder folder;
  const std::vector<std::byte> content = payload(5 << 20);
  auto file = co_await loop.disk().open(folder.file("f"), rt::OpenMode::kCreateNew);
  CO_ASSERT(file.has_value());
  EXPECT_TRUE((co_await loop.disk().write_at(*file, 0, content)).has_value());
  Pair pair = co_await connected(loop);
  rt::Scope scope(loop);
  constexpr std::size_t kFrom = 1000;
  scope.spawn([](rt::Connection& c, rt::FileRef f, std::size_t size) -> rt::Task<> {
    const auto sent = co_await c.send_file(f, kFrom, size - kFrom);
    EXPECT_EQ(sent.value_or(0), size - kFrom);
    const auto beyond = co_await c.send_file(f, size, 1);
    EXPECT_FALSE(beyond.has_value());
    if (!beyond) EXPECT_EQ(beyond.error().code, rt::IoErrorCode::kUnexpectedEnd);
  }(*pair.client, *file, content.size()));
  std::vector<std::byte> received(content.size() - kFrom);
  EXPECT_TRUE(co_await receive_all(*pair.server, received));
  EXPECT_TRUE(std::ranges::equal(received, base::Bytes(content).subspan(kFrom)));
  co_await scope.join();
}
TEST(Net, SendsPartOfAFile) { run(1, send_a_file); }

// More connections than wait in a listener: the rest waits in the kernel until there is room.
rt::Task<> accept_late(Runtime& runtime) {
  constexpr std::size_t kConnections = 300;
  rt::Loop& loop = runtime.loop(0);
  auto listener = co_await loop.net().listen({.host = "127.0.0.1", .port = 0});
  CO_ASSERT(listener.has_value());
  std::vector<rt::ConnectionPtr> clients;
  for (std::size_t i = 0; i < kConnections; ++i) {
    auto client = co_await loop.net().connect((*listener)->local(), kConnectMax, {});
    CO_ASSERT(client.has_value());
    clients.push_back(std::move(*client));
  }
  EXPECT_LT(loop.stats().connections, 2 * kConnections);
  for (std::size_t i = 0; i < kConnections; ++i) {
    const auto accepted = co_await (*listener)->accept({});
    CO_ASSERT(accepted.has_value());
  }
}
TEST(Net, AcceptsLate) { run(1, accept_late); }

// In a process of its own, since the limit of open files is the process's. Not under UBSan: its
// check of virtual calls needs two descriptors, and takes their lack for a bad object.
#if !__has_feature(undefined_behavior_sanitizer)
rt::Task<int> run_out_of_files(Runtime& runtime) {
  rt::Loop& loop = runtime.loop(0);
  auto listener = co_await loop.net().listen({.host = "127.0.0.1", .port = 0});
  if (!listener) co_return 10;
  const internal::Descriptor client(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const auto address = internal::numeric_address((*listener)->local());
  const int next_free = ::dup(0);
  ::close(next_free);
  rlimit before{};
  ::getrlimit(RLIMIT_NOFILE, &before);
  const rlimit tight{.rlim_cur = static_cast<rlim_t>(next_free), .rlim_max = before.rlim_max};
  ::setrlimit(RLIMIT_NOFILE, &tight);
  if (::connect(client.get(), address->get(), address->length) != 0) co_return 11;
  const auto refused = co_await (*listener)->accept({});
  if (refused || refused.error().code != rt::IoErrorCode::kTooManyFiles) co_return 12;
  ::setrlimit(RLIMIT_NOFILE, &before);
  const auto accepted = co_await (*listener)->accept({});
  co_return accepted ? 0 : 13;
}
int run_out_of_files_in_a_runtime() {
  auto runtime = Runtime::create({.cores = 1, .log_level = base::LogLevel::kError});
  return runtime ? (*runtime)->run(run_out_of_files(**runtime)) : 14;
}
TEST(Net, SurvivesRunningOutOfFiles) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(::_exit(run_out_of_files_in_a_runtime()), testing::ExitedWithCode(0), "");
}
#endif

rt::Task<bool> connects(rt::Loop& loop, rt::Listener& listener) {
  const auto client = co_await loop.net().connect(listener.local(), kConnectMax, {});
  co_return client && (co_await listener.accept({})).has_value();
}

// Connections took all descriptors, and then no segment could be opened.
rt::Task<int> leave_some_for_files(Runtime& runtime) {
  constexpr rlim_t kMore = 100;
  rt::Loop& loop = runtime.loop(0);
  auto listener = co_await loop.net().listen({.host = "127.0.0.1", .port = 0});
  auto other = co_await loop.net().listen({.host = "127.0.0.1", .port = 0});
  if (!listener || !other) co_return 10;
  const auto address = internal::numeric_address((*listener)->local());
  const internal::Descriptor next_free(::dup(0));
  rlimit before{};
  ::getrlimit(RLIMIT_NOFILE, &before);
  const rlimit tight{.rlim_cur = static_cast<rlim_t>(next_free.get()) + kMore,
                     .rlim_max = before.rlim_max};
  ::setrlimit(RLIMIT_NOFILE, &tight);
  std::vector<internal::Descriptor> clients;
  std::vector<rt::ConnectionPtr> accepted;
  for (;;) {
    clients.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    if (::connect(clients.back().get(), address->get(), address->length) != 0) co_return 11;
    auto connection = co_await (*listener)->accept({});
    if (!connection && connection.error().code == rt::IoErrorCode::kTooManyFiles) break;
    if (!connection) co_return 12;
    accepted.push_back(std::move(*connection));
  }
  // Regression: nor could a controller connect, or anybody who asked how the node is.
  if (!co_await connects(loop, **other)) co_return 16;
  const internal::Descriptor file(::dup(0));
  if (!file.valid() || file.get() > static_cast<int>(tight.rlim_cur * 4 / 5)) co_return 13;
  accepted.clear();
  clients.erase(clients.begin(), clients.end() - 1);
  for (int tries = 0; tries < 3; ++tries) {
    if (co_await (*listener)->accept({})) co_return 0;
  }
  co_return 14;
}
int leave_some_for_files_in_a_runtime() {
  auto runtime = Runtime::create({.cores = 1, .log_level = base::LogLevel::kError});
  return runtime ? (*runtime)->run(leave_some_for_files(**runtime)) : 15;
}
TEST(Net, LeavesDescriptorsForFiles) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(::_exit(leave_some_for_files_in_a_runtime()), testing::ExitedWithCode(0), "");
}

rt::Task<> receive_announced(rt::Connection& connection, base::MutableBytes into,
                             rt::IoResult<std::size_t>& count) {
  count = co_await connection.receive_announced(into);
}

// The receive is waiting before the peer does anything.
rt::Task<rt::IoResult<std::size_t>> announced_while(rt::Loop& loop, rt::Connection& connection,
                                                    base::MutableBytes into, rt::Task<> peer) {
  rt::IoResult<std::size_t> count = 0;
  rt::Scope scope(loop);
  scope.spawn(receive_announced(connection, into, count));
  scope.spawn(std::move(peer));
  co_await scope.join();
  co_return count;
}
rt::Task<> send_all(rt::Connection& connection, base::Bytes bytes) {
  EXPECT_TRUE((co_await connection.send(bytes)).has_value());
}
rt::Task<> hang_up(rt::Connection& connection) {
  connection.close();
  co_return;
}

rt::Task<> break_an_announcement(Runtime& runtime) {
  rt::Loop& loop = runtime.loop(0);
  Pair pair = co_await connected(loop);
  const std::vector<std::byte> sent = payload(1000);
  std::vector<std::byte> buffer(1 << 20);
  const base::Instant before = loop.now();
  auto count = co_await announced_while(loop, *pair.server, buffer, send_all(*pair.client, sent));
  EXPECT_EQ(count.value_or(0), sent.size()) << "what has come is handed over in the end";
  EXPECT_GE(loop.now() - before, internal::TcpConnection::kGatherMax) << "and not at once";
  // A mark that stayed would hold these back for good.
  count = co_await announced_while(loop, *pair.server, base::MutableBytes(buffer).first(2000),
                                   send_all(*pair.client, sent));
  EXPECT_EQ(count.value_or(0), sent.size());
  count = co_await announced_while(loop, *pair.server, buffer, hang_up(*pair.client));
  CO_ASSERT(!count.has_value());
  EXPECT_EQ(count.error().code, rt::IoErrorCode::kClosed);
}
TEST(Net, WaitsForAnnouncedBytesButNotForEver) { run(1, break_an_announcement); }

rt::Task<> close_while_gathering(Runtime& runtime) {
  rt::Loop& loop = runtime.loop(0);
  Pair pair = co_await connected(loop);
  std::vector<std::byte> buffer(1 << 20);
  const auto count = co_await announced_while(loop, *pair.server, buffer, hang_up(*pair.server));
  EXPECT_FALSE(count.has_value());
  pair.server.reset();  // Asserts that no timer is left behind.
}
TEST(Net, ClosesWhileItWaitsForAnnouncedBytes) { run(1, close_while_gathering); }

rt::Task<> abandon_while_gathering(Runtime& runtime) {
  Pair pair = co_await connected(runtime.loop(0));
  const std::vector<std::byte> sent = payload(1000);
  std::vector<std::byte> buffer(1 << 20);
  {
    auto receiving = pair.server->receive_announced(buffer);
    CO_ASSERT(receiving.await_suspend(std::noop_coroutine()));
    co_await send_all(*pair.client, sent);
  }
  // They made no event, and nothing but the timer would tell of them: they must be had at once.
  auto receiving = pair.server->receive(buffer);
  CO_ASSERT(!receiving.await_suspend(std::noop_coroutine()));
  EXPECT_EQ(receiving.await_resume().value_or(0), sent.size());
}
TEST(Net, LosesNothingWhenAWaitForAnnouncedBytesIsAbandoned) { run(1, abandon_while_gathering); }

// A connection with endless input must not keep timers and others waiting.
rt::Task<> flood(rt::Connection& connection, const bool& stop) {
  const std::vector<std::byte> bytes = payload(1000);
  while (!stop) {
    const auto sent = co_await connection.send(bytes);
    if (!sent) break;
  }
  connection.close();
}
rt::Task<> drink(rt::Connection& connection, std::size_t& total) {
  std::vector<std::byte> buffer(100);
  for (;;) {
    const auto count = co_await connection.receive(buffer);
    if (!count) break;
    total += *count;
  }
}
rt::Task<> stay_fair(Runtime& runtime) {
  rt::Loop& loop = runtime.loop(0);
  Pair pair = co_await connected(loop);
  rt::Scope scope(loop);
  bool stop = false;
  std::size_t total = 0;
  scope.spawn(flood(*pair.client, stop));
  scope.spawn(drink(*pair.server, total));
  for (int i = 0; i < 10; ++i) co_await rt::sleep_for(loop, 1ms);
  stop = true;
  co_await scope.join();
  EXPECT_GT(total, 0U);
}
TEST(Net, ABusyConnectionLetsOthersIn) { run(1, stay_fair); }

}  // namespace
}  // namespace moldau::io
