// The last addresses of a name serve while its name server is slow or fails.
#include <atomic>
#include <semaphore>
#include <string>

#include <gtest/gtest.h>

#include "io/internal/resolver.h"
#include "io/internal/testing.h"
#include "rt/sleep.h"

namespace moldau::io::internal {
namespace {

using namespace std::chrono_literals;

constexpr int kServerFails = -1;
constexpr int kNoSuchName = -2;
std::atomic<int> served_octet = 0;
std::counting_semaphore<> lookup_permits(0);
std::atomic<int> permits_taken = 0;

Resolver::Addresses prompt_lookup(const rt::Endpoint&) {
  const int octet = served_octet;
  using enum rt::IoErrorCode;
  if (octet < 0) {
    return std::unexpected(rt::IoError{.code = octet == kServerFails ? kTimedOut : kUnknownHost});
  }
  return std::vector{
      numeric_address({.host = "127.0.0." + std::to_string(octet)}).value_or(Address())};
}

Resolver::Addresses permitted_lookup(const rt::Endpoint& endpoint) {
  lookup_permits.acquire();
  ++permits_taken;
  return prompt_lookup(endpoint);
}

std::atomic<int> lookups_begun = 0;
Resolver::Addresses counted_lookup(const rt::Endpoint& endpoint) {
  ++lookups_begun;
  return prompt_lookup(endpoint);
}

struct NameClient {
  // Empty on an error.
  rt::Task<std::string> ask(int served, base::Duration timeout = 1h, std::string host = "node") {
    served_octet = served;
    const auto found =
        co_await resolver.resolve(*loop, {.host = host, .port = port}, loop->now() + timeout, {});
    co_return found ? found->front().endpoint().to_string() : "";
  }
  rt::Loop* loop;
  Resolver resolver = {};
  std::uint16_t port = 7;
};

void with_name_client(rt::Task<> (*body)(NameClient*)) {
  const auto runtime = make_runtime(1);
  ASSERT_NE(runtime, nullptr);
  NameClient client{.loop = &runtime->loop(0)};
  EXPECT_EQ(runtime->run(as_main(body(&client))), 0);
}

rt::Task<> late_result(NameClient* client) {
  permits_taken = 0;
  client->resolver.set_lookup(&permitted_lookup, 1ms);
  EXPECT_EQ(co_await client->ask(1, 1ms), "");
  lookup_permits.release();
  co_await rt::sleep_for(*client->loop, 20ms);
  // No further lookup ends, so only the first one can have found this.
  EXPECT_EQ(co_await client->ask(1, 30s), "127.0.0.1:7");
  client->port = 8;
  EXPECT_EQ(co_await client->ask(2, 30s), "127.0.0.1:8");
  lookup_permits.release();
  std::string moved;
  for (int i = 0; i < 30'000 && moved != "127.0.0.2:8"; ++i) {
    co_await rt::sleep_for(*client->loop, 1ms);
    moved = co_await client->ask(2);
  }
  EXPECT_EQ(moved, "127.0.0.2:8");
  // The last call may have begun a lookup. After this one, no permit and no lookup is left.
  client->resolver.refresh("node");
  lookup_permits.release();
  while (permits_taken < 3) co_await rt::sleep_for(*client->loop, 1ms);
}
TEST(ResolverFallback, ALateResultServesTheNextAttempt) { with_name_client(late_result); }

rt::Task<> failing_server(NameClient* client) {
  client->resolver.set_lookup(&prompt_lookup, 1h, 1h);
  EXPECT_EQ(co_await client->ask(kNoSuchName), "");
  EXPECT_EQ(co_await client->ask(1), "127.0.0.1:7");
  EXPECT_EQ(co_await client->ask(2), "127.0.0.2:7");
  EXPECT_EQ(co_await client->ask(kServerFails), "127.0.0.2:7");
  EXPECT_EQ(co_await client->ask(kNoSuchName), "127.0.0.2:7");
}
TEST(ResolverFallback, TheLastAddressServesOnlyWithoutANewOne) { with_name_client(failing_server); }

rt::Task<> retired_name(NameClient* client) {
  client->resolver.set_lookup(&prompt_lookup, 1h, 0s);
  EXPECT_EQ(co_await client->ask(1), "127.0.0.1:7");
  EXPECT_EQ(co_await client->ask(kServerFails), "127.0.0.1:7");
  EXPECT_EQ(co_await client->ask(kNoSuchName), "");
}
TEST(ResolverFallback, ANameThatStaysUnknownLosesItsAddress) { with_name_client(retired_name); }

// Of three lookups that begin, the second has seen `served` and has ended.
rt::Task<> refresh_to(NameClient* client, int served) {
  served_octet = served;
  for (const int before = lookups_begun; lookups_begun < before + 3;) {
    client->resolver.refresh("node");
    co_await rt::sleep_for(*client->loop, 1ms);
  }
}

rt::Task<> refreshed_name(NameClient* client) {
  client->resolver.set_lookup(&counted_lookup, 1h, 0s);
  EXPECT_EQ(co_await client->ask(1), "127.0.0.1:7");
  co_await refresh_to(client, 2);
  co_await refresh_to(client, kNoSuchName);
  co_await refresh_to(client, kServerFails);
  EXPECT_EQ(co_await client->ask(kServerFails), "127.0.0.2:7");
}
TEST(ResolverFallback, ARefreshRenewsTheLastAddressAndNeverEndsIt) {
  with_name_client(refreshed_name);
}

rt::Task<> too_many_names(NameClient* client) {
  client->resolver.set_lookup(&prompt_lookup, 1h);
  for (std::size_t i = 0; i <= Resolver::kNamesMax; ++i) {
    EXPECT_NE(co_await client->ask(1, 1h, "n" + std::to_string(i)), "");
  }
  EXPECT_EQ(co_await client->ask(kServerFails, 1h, "n1"), "127.0.0.1:7");
  EXPECT_EQ(co_await client->ask(kServerFails, 1h, "n0"), "");
}
TEST(ResolverFallback, ForgetsTheOldestNameAtItsLimit) { with_name_client(too_many_names); }

}  // namespace
}  // namespace moldau::io::internal
