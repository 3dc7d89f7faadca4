// The HTTP client against a scripted server in the simulator.
#include "client/http_client.h"

#include <gtest/gtest.h>

#include "client/testing/client_world.h"

namespace moldau::client {
namespace {

rt::Task<> respond_once(rt::Listener* listener, std::string response, bool closes) {
  const auto connection = co_await listener->accept({});
  if (!connection) co_return;
  std::array<std::byte, 1> request{};
  static_cast<void>(co_await (*connection)->receive(request));
  static_cast<void>(co_await (*connection)->send(base::as_bytes(response)));
  if (!closes) static_cast<void>(co_await (*connection)->receive(request));
}

HttpResult call_scripted_server(std::string response, bool closes) {
  testing::ClientWorld world(1);
  rt::Loop& loop = world.broker_node.loop(0);
  const rt::Endpoint server{.host = world.broker_node.address(), .port = 8080};
  const auto listener = sim::run_task(world.world, loop, loop.net().listen(server));
  ASSERT(listener.has_value());
  rt::Scope serving(loop);
  serving.spawn(respond_once(listener->get(), std::move(response), closes));
  HttpResult result = world.run(call_http(&world.loop, {.server = server,
                                                        .request = "?",
                                                        .connect_timeout = std::chrono::seconds(10),
                                                        .read_timeout = std::chrono::seconds(10),
                                                        .response_bytes_max = 100}));
  sim::run_task(world.world, loop, serving.join());
  return result;
}

TEST(HttpClient, ReturnsACompleteResponseWhileTheConnectionIsOpen) {
  const auto response =
      call_scripted_server("HTTP/1.1 401 No\r\nContent-Length: 2\r\n\r\n{}", false);
  ASSERT_TRUE(response);
  EXPECT_EQ(response->status, 401);
  EXPECT_EQ(response->body, "{}");
}

TEST(HttpClient, NeverReturnsAPartOfAResponse) {
  const auto expect_error = [](const std::string& rest, bool closes, HttpError::Kind kind) {
    const auto response = call_scripted_server("HTTP/1.1 200 OK\r\n" + rest, closes);
    ASSERT_FALSE(response) << rest;
    EXPECT_EQ(response.error().kind, kind) << rest;
  };
  expect_error("\r\npart", false, HttpError::Kind::kTimeout);
  expect_error("Content-Length: 5\r\n\r\npart", true, HttpError::Kind::kCutOff);
  expect_error("Content-Length: x\r\n\r\n", false, HttpError::Kind::kMalformed);
  expect_error("\r\n" + std::string(100, 'b'), false, HttpError::Kind::kTooLarge);
}

}  // namespace
}  // namespace moldau::client
