// Routes that modules add, over the simulated network: bodies, keep-alive, streams, and the limits.
#include <gtest/gtest.h>

#include "base/result.h"
#include "metrics/console.h"
#include "metrics/fake_admin_test.h"
#include "rt/sleep.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"

namespace moldau::console {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;

class RoutesTest : public testing::Test {
 protected:
  RoutesTest() {
    console_.add({"POST", "/v1/echo/{name}", {this, &RoutesTest::echo}});
    console_.add({"GET", "/v1/ticks", {this, &RoutesTest::ticks}});
    console_.add({"GET", "/{path...}", {this, &RoutesTest::page}});
    EXPECT_TRUE(sim::run_task(world_, server_.loop(0), console_.start()).has_value());
  }
  ~RoutesTest() override { stop(); }
  void stop() { sim::run_task(world_, server_.loop(0), console_.stop()); }

  rt::Task<Outcome> echo(Exchange* exchange) {
    CO_TRY(co_await exchange->admit({}));
    CO_TRY(exchange->kafka());
    const std::string body = CO_TRY(co_await exchange->read_body());
    co_await rt::sleep_for(exchange->loop(), echo_time_);
    co_return Response{.body = exchange->parameter("name") + "|" +
                               exchange->query("q").value_or("none") + "|" + body};
  }
  rt::Task<Outcome> ticks(Exchange* exchange) {
    CO_TRY(co_await exchange->begin_stream({.content_type = "text/event-stream", .body = "0\n"}));
    ++ticking_;
    while (co_await rt::sleep_for(exchange->loop(), 1s, exchange->token()) &&
           co_await exchange->write(tick_)) {
    }
    --ticking_;
    co_return Response{};
  }
  rt::Task<Outcome> page(Exchange* exchange) {
    ++pages_;
    co_return Response{.body = "page", .headers = {{"X-Path", exchange->parameter("path")}}};
  }

  static rt::Task<rt::ConnectionPtr> dial(rt::Loop* loop, std::string host) {
    auto connection = co_await loop->net().connect({.host = std::move(host), .port = 9644}, 5s, {});
    co_return std::move(*connection);
  }
  static rt::Task<> send_text(rt::Connection* connection, std::string text) {
    co_await connection->send(base::as_bytes(text));
  }
  // Until the text has that end, or the connection ends.
  static rt::Task<std::string> receive_text(rt::Connection* connection, std::string end) {
    std::string text;
    std::array<std::byte, 512> piece{};
    while (end.empty() || !text.ends_with(end)) {
      const auto count = co_await connection->receive(piece);
      if (!count) break;
      text += base::as_text(base::Bytes(piece).first(*count));
    }
    co_return text;
  }
  void send(const rt::ConnectionPtr& connection, std::string text) {
    sim::run_task(world_, client_.loop(0), send_text(connection.get(), std::move(text)));
  }
  rt::ConnectionPtr open(std::string text) {
    auto connection =
        sim::run_task(world_, client_.loop(0), dial(&client_.loop(0), server_.address()));
    send(connection, std::move(text));
    return connection;
  }
  std::string receive(const rt::ConnectionPtr& connection, std::string end = "") {
    return sim::run_task(world_, client_.loop(0), receive_text(connection.get(), std::move(end)));
  }
  static std::string post(const std::string& body,
                          const std::string& headers = "Connection: close\r\n") {
    return "POST /v1/echo/n HTTP/1.1\r\n" + headers +
           "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
  }
  std::string status_of(std::string request) {
    return receive(open(std::move(request))).substr(9, 3);
  }

  sim::Simulation world_{{.seed = 1}};
  sim::Node& server_ = world_.add_node({});
  sim::Node& client_ = world_.add_node({});
  FakeAdmin admin_;
  base::Duration echo_time_{0};
  std::string tick_ = "tick\n";
  std::size_t ticking_ = 0;
  std::size_t pages_ = 0;
  Console console_{
      admin_,
      server_.loop(0),
      {.endpoint = {.host = "", .port = 9644},
       .limits = {.connections_max = 100, .body_bytes_max = 1000, .queued_bytes_max = 1500}}};
};

TEST_F(RoutesTest, RequestsFollowEachOtherOnOneConnection) {
  const auto connection = open(
      "POST /v1/echo/a%2Fb+c?q=x+%26 HTTP/1.1\r\nContent-Length: 3\r\n\r\none" + post("two", ""));
  const std::string both = receive(connection, "n|none|two");
  EXPECT_TRUE(both.contains("\r\n\r\na/b+c|x &|oneHTTP/1.1 200 ")) << both;
  EXPECT_FALSE(both.contains("Connection: close"));
  world_.run_for(kKeepAliveMax - 1s);
  send(connection, post("three", ""));
  EXPECT_TRUE(receive(connection).ends_with("|three"));
  EXPECT_EQ(admin_.clients.size(), 1U) << "the Kafka client is used again";
}

TEST_F(RoutesTest, EachPrincipalHasItsOwnKafkaClient) {
  for (const char* name : {"alice", "bob", "alice"}) {
    admin_.admission = broker::Principal{.name = name};
    EXPECT_EQ(status_of(post("")), "200");
  }
  ASSERT_EQ(admin_.clients.size(), 2U);
  EXPECT_EQ(admin_.clients[1].principal.name, "bob");
  EXPECT_EQ(admin_.clients[1].peer.host, client_.address());
  world_.run_for(kClientIdleMax + 1s);
  EXPECT_EQ(status_of(post("")), "200");
  EXPECT_EQ(admin_.clients.size(), 3U);
}

TEST_F(RoutesTest, ALoginHoldsOnlyForItsHeaderAndForAWhile) {
  admin_.admission = broker::Principal{.name = "alice"};
  const auto connection = open("");
  const auto is_known = [&](const std::string& header) {
    send(connection, post("x", "Authorization: " + header + "\r\n"));
    EXPECT_TRUE(receive(connection, "|x").ends_with("|x"));
    return admin_.asked.known.has_value();
  };
  EXPECT_FALSE(is_known("a"));
  EXPECT_TRUE(is_known("a"));
  ++admin_.logins;
  EXPECT_FALSE(is_known("a")) << "a password may have changed";
  EXPECT_FALSE(is_known("b"));
  world_.run_for(kLoginKept);
  admin_.admission = broker::Principal{};
  EXPECT_FALSE(is_known("b"));
  EXPECT_FALSE(is_known("b")) << "the anonymous user is judged each time";
}

TEST_F(RoutesTest, TakesChunksAndGzipAndWaitsForContinue) {
  const auto connection = open(
      "POST /v1/echo/n HTTP/1.1\r\nTransfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n");
  EXPECT_EQ(receive(connection, "\r\n\r\n"), "HTTP/1.1 100 Continue\r\n\r\n");
  send(connection, "2;x\r\nab\r\n1\r\nc\r\n0\r\nTrailer: t\r\n\r\n");
  EXPECT_TRUE(receive(connection, "|abc").ends_with("|abc"));
  const std::string hi = "\x1f\x8b\x08\0\0\0\0\0\0\x03\xcb\xc8\x04\0\xac\x2a\x93\xd8\x02\0\0\0"s;
  const std::string gzip = "Content-Encoding: gzip\r\nConnection: close\r\n";
  send(connection, post(hi + hi, gzip));
  EXPECT_TRUE(receive(connection).ends_with("|hihi"));
  EXPECT_EQ(status_of(post(hi.substr(0, hi.size() - 1), gzip)), "400");
  EXPECT_EQ(status_of(post(hi, "Content-Encoding: br\r\nConnection: close\r\n")), "415");
}

// Its bytes must not be taken for the next request.
TEST_F(RoutesTest, ABodyThatIsNotReadIsNoRequest) {
  const std::string hidden = "GET /hidden HTTP/1.1\r\n\r\n";
  EXPECT_EQ(status_of(post(hidden + std::string(100'000, ' '), "")), "413");
  EXPECT_EQ(
      status_of("POST /v1/echo/n HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n" + hidden),
      "400");
  EXPECT_EQ(status_of("POST /v1/echo/n HTTP/1.1\r\nTransfer-Encoding: other\r\n\r\n" + hidden),
            "400");
  admin_.admission = std::unexpected(broker::HttpRefusal{.status = 401, .text = "Log in."});
  const std::string refused = receive(open(post(hidden, "")));
  EXPECT_TRUE(refused.contains("WWW-Authenticate: Bearer") &&
              refused.ends_with("{\"error\":\"Log in.\"}\n"))
      << refused;
  EXPECT_EQ(pages_, 0U);
}

TEST_F(RoutesTest, BodiesShareABudgetAndASlowOneIsCutOff) {
  const std::string request = post(std::string(1000, 'x'));
  const auto slow = open(request.substr(0, request.size() - 1));
  world_.run_for(1s);
  const std::string refused = receive(open(request));
  EXPECT_TRUE(refused.starts_with("HTTP/1.1 429 ") && refused.contains("Retry-After: 1"))
      << refused;
  EXPECT_EQ(receive(slow), "");
  EXPECT_EQ(status_of(request), "200");
}

TEST_F(RoutesTest, BusyRoutesLeaveRoomForTheHealthChecks) {
  echo_time_ = 1min;
  std::vector<rt::ConnectionPtr> busy;
  busy.reserve(75);
  for (int i = 0; i < 75; ++i) busy.push_back(open(post("")));
  world_.run_for(1s);
  EXPECT_EQ(status_of(post("")), "429");
  EXPECT_EQ(status_of("GET /healthz HTTP/1.1\r\n\r\n"), "200");
  world_.run_for(1min);
}

TEST_F(RoutesTest, TheRestOfAPathComesLastAndStaysOutOfTheHead) {
  EXPECT_TRUE(
      receive(open("GET /a/b%0d%0aX:y HTTP/1.0\r\n\r\n")).contains("\r\nX-Path: a/b  X:y\r\n"));
  EXPECT_TRUE(receive(open("GET /v1/echo/n HTTP/1.1\r\n\r\n")).contains("\r\nAllow: POST\r\n"));
  EXPECT_TRUE(receive(open("GET /healthz HTTP/1.1\r\n\r\n")).ends_with("ok\n"));
}

TEST_F(RoutesTest, StreamsAreLimitedAndEndWithTheirPeers) {
  const std::string request = "GET /v1/ticks HTTP/1.1\r\nConnection: close\r\n\r\n";
  std::vector<rt::ConnectionPtr> streams;
  streams.reserve(kStreamsMax);
  for (std::size_t i = 0; i < kStreamsMax; ++i) streams.push_back(open(request));
  EXPECT_TRUE(receive(streams[0], "tick\n").contains("\r\n\r\n0\ntick\n"));
  EXPECT_EQ(status_of(request), "429");
  streams.resize(1);
  world_.run_for(2s);
  EXPECT_EQ(ticking_, 1U);
  tick_.assign(std::size_t{4} << 20, 'x');
  world_.run_for(1min);
  EXPECT_EQ(ticking_, 0U) << "it has not read";
}

TEST_F(RoutesTest, AStopWaitsForWritesAndNotForStreams) {
  echo_time_ = 2s;
  const auto stream = open("GET /v1/ticks HTTP/1.1\r\n\r\n");
  const auto write = open(post("late", ""));
  world_.run_for(500ms);
  const base::Instant from = world_.now();
  stop();
  EXPECT_LT(world_.now() - from, 2s);
  const std::string response = receive(write);
  EXPECT_TRUE(response.contains("Connection: close") && response.ends_with("|late")) << response;
}

}  // namespace
}  // namespace moldau::console
