// The decoder and the retries against a registry that is a table, in virtual time.
#include "schema_client/decoder.h"

#include <gtest/gtest.h>

#include "base/endian.h"
#include "rt/sleep.h"
#include "schema_client/http_registry.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"

namespace moldau::schema_client {
namespace {

class TableRegistry final : public Registry {
 public:
  explicit TableRegistry(rt::Loop& loop) : Registry(loop, std::chrono::seconds(10), {}) {}
  [[nodiscard]] std::string name() const override { return "the table"; }

  std::map<std::string, std::string> bodies;
  Response otherwise{.status = 404, .body = R"({"error_code":40403,"message":"No."})"};
  int calls = 0;

 private:
  rt::Task<Result<Response>> call_once(const Call* call, base::Instant) override {
    ++calls;
    const auto found = bodies.find(call->target);
    co_return found == bodies.end() ? otherwise : Response{.status = 200, .body = found->second};
  }
};

rt::Task<> let_pass(rt::Loop* loop, base::Duration time) { co_await rt::sleep_for(*loop, time); }

class DecoderTest : public testing::Test {
 protected:
  void add_string_schema(std::int32_t id) {
    registry_.bodies["/schemas/ids/" + std::to_string(id)] = R"({"schema":"\"string\""})";
  }
  // The JSON, or the kind of the error.
  std::expected<std::string, ErrorKind> decode(Decoder& decoder, const std::string& bytes) {
    std::string out;
    const auto decoded =
        sim::run_task(world_, *loop_, decoder.decode({.bytes = base::as_bytes(bytes)}, &out));
    if (!decoded) return std::unexpected(decoded.error().kind);
    return out;
  }
  std::optional<ErrorKind> error_of(Decoder& decoder, const std::string& bytes) {
    const auto decoded = decode(decoder, bytes);
    return decoded ? std::nullopt : std::optional(decoded.error());
  }
  void wait(base::Duration time) { sim::run_task(world_, *loop_, let_pass(loop_, time)); }
  static std::string word(std::int32_t id) { return serde::frame(id, "\x02z"); }

  sim::Simulation world_{{.seed = 1}};
  rt::Loop* loop_ = &world_.add_node({.name = "client"}).loop(0);
  TableRegistry registry_{*loop_};
  Decoder decoder_{registry_};
};

TEST_F(DecoderTest, TellsFailuresApartAndAsksOnceForEach) {
  add_string_schema(1);
  registry_.bodies["/schemas/ids/3"] = R"({"schema":"{"})";
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(decode(decoder_, word(1)), "\"z\"");
    EXPECT_EQ(error_of(decoder_, "plain"), ErrorKind::kNotFramed);
    EXPECT_EQ(error_of(decoder_, serde::frame(1, "\x7f")), ErrorKind::kDoesNotFit);
    EXPECT_EQ(error_of(decoder_, word(2)), ErrorKind::kUnknown);
    EXPECT_EQ(error_of(decoder_, word(3)), ErrorKind::kBadSchema);
  }
  EXPECT_EQ(registry_.calls, 3);
  add_string_schema(2);
  wait(std::chrono::minutes(1));
  EXPECT_EQ(decode(decoder_, word(2)), "\"z\"");
}

TEST_F(DecoderTest, DecodesWhatItKnowsDuringAnOutageAndAsksAgainAfterIt) {
  add_string_schema(1);
  EXPECT_TRUE(decode(decoder_, word(1)));
  registry_.otherwise = {.status = 503, .body = ""};
  EXPECT_EQ(error_of(decoder_, word(2)), ErrorKind::kAway);
  const int calls = registry_.calls;
  EXPECT_GT(calls, 2);
  EXPECT_EQ(error_of(decoder_, word(3)), ErrorKind::kAway);
  EXPECT_TRUE(decode(decoder_, word(1)));
  EXPECT_EQ(registry_.calls, calls);
  add_string_schema(2);
  wait(std::chrono::seconds(5));
  EXPECT_TRUE(decode(decoder_, word(2)));
}

TEST_F(DecoderTest, ManyNumbersCostFewCallsAndHideNoSchema) {
  add_string_schema(1);
  for (std::int64_t number = 0; number < 1000; ++number) {
    std::array<std::byte, sizeof number> key{};
    base::store_be(key.data(), number * 1'000'000'007);
    EXPECT_EQ(error_of(decoder_, std::string(base::as_text(key))), ErrorKind::kNotFramed);
  }
  EXPECT_LE(registry_.calls, 32);
  EXPECT_EQ(decode(decoder_, serde::frame(1, "\x04xy")), "\"xy\"");
  add_string_schema(100'000);
  EXPECT_TRUE(decode(decoder_, word(100'000)));
}

TEST_F(DecoderTest, ForgetsTheSchemasAndFailuresThatAreOldest) {
  for (std::int32_t id = 1; id <= 3; ++id) add_string_schema(id);
  ASSERT_TRUE(decode(decoder_, word(1)));
  Decoder small(registry_, {.cache_bytes_max = 2 * decoder_.cache_bytes(), .failures_max = 1});
  for (const std::int32_t id : {1, 2, 1, 3, 8, 9}) std::ignore = decode(small, word(id));
  std::vector<std::int32_t> missing;
  for (const std::int32_t id : {1, 2, 3, 8, 9}) {
    const std::string bytes = word(id);
    if (small.missing({.bytes = base::as_bytes(bytes)})) missing.push_back(id);
  }
  EXPECT_EQ(missing, (std::vector{2, 8}));
}

TEST_F(DecoderTest, RefusesReferencesThatAreCircularOrGone) {
  const auto referring = [](const std::string& subject) {
    return R"({"schema":"\"string\"","references":[{"name":"n","version":1,"subject":")" + subject +
           "\"}]}";
  };
  registry_.bodies["/schemas/ids/1"] = referring("a/b");
  registry_.bodies["/subjects/a%2Fb/versions/1?deleted=true"] = referring("a/b");
  registry_.bodies["/schemas/ids/2"] = referring("gone");
  EXPECT_EQ(error_of(decoder_, word(1)), ErrorKind::kBadSchema);
  EXPECT_EQ(error_of(decoder_, word(2)), ErrorKind::kBadSchema);
  EXPECT_EQ(registry_.calls, 4);
}

TEST(RegistryCall, ALookupIsNoChange) {
  EXPECT_FALSE(changes({.method = "POST", .target = "/subjects/a%2Fversions?x=/"}));
  EXPECT_FALSE(changes({.method = "POST", .target = "/compatibility/subjects/a/versions"}));
  EXPECT_TRUE(changes({.method = "POST", .target = "/subjects/a/versions"}));
  EXPECT_TRUE(changes({.method = "DELETE", .target = "/subjects/a"}));
}

TEST(RegistryUrls, AreHttpWithoutSecrets) {
  const auto urls = parse_registry_urls("https://a/base/, http://[::1]:8081");
  ASSERT_TRUE(urls);
  EXPECT_EQ(urls->at(0).to_string(), "https://a:443/base");
  EXPECT_EQ(urls->at(1).to_string(), "http://[::1]:8081");
  for (const char* wrong : {"", "a:8081", "file:/a", "http://u:p@a", "http://a?key=p"}) {
    EXPECT_FALSE(parse_registry_urls(wrong)) << wrong;
  }
}

}  // namespace
}  // namespace moldau::schema_client
