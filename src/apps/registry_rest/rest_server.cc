#include "registry_rest/rest_server.h"

#include <utility>

#include <boost/json.hpp>

#include "base/json_text.h"
#include "base/result.h"
#include "base/text.h"
#include "schema_client/cluster_registry.h"

namespace moldau::registry_rest {
namespace {

using console::refusal;
using schema_client::kContentType;

// A schema of the largest size, escaped as a string of JSON.
constexpr std::size_t kCallBytesMax = std::size_t{4} << 20;
// Longer than a change of leaders takes, and shorter than clients wait.
constexpr base::Duration kCallTime = std::chrono::seconds(14);

// Not what a form can send, which a page of any site may submit.
bool is_json_type(std::string_view type) {
  return type.empty() || type == console::kJsonType || type == "application/octet-stream" ||
         (type.starts_with("application/vnd.schemaregistry") && type.ends_with("+json"));
}

// Its escapes stay: a subject may hold a slash.
std::string origin_form(std::string_view target) {
  const std::string_view query = target.substr(std::min(target.find('?'), target.size()));
  return std::string(console::target_path(target)).append(query);
}

// Confluent's client leaves Go's own agent in place. Its older releases lack the second header.
bool is_from_go(const console::HttpRequest& request) {
  return request.header("user-agent").starts_with("Go-http-client/") ||
         request.header("confluent-client-version").starts_with("go/");
}

rt::Task<console::Outcome> relay(console::Exchange* exchange) {
  CO_TRY(co_await exchange->admit({}));
  const console::HttpRequest& request = exchange->request();
  schema_client::Call call{.method = request.method == "HEAD" ? "GET" : request.method,
                           .target = origin_form(request.target)};
  if (call.method == "POST" && is_from_go(request)) {
    call.target += call.target.contains('?') ? "&fieldsFirst=true" : "?fieldsFirst=true";
  }
  if (call.target.size() > schema_client::kTargetBytesMax) {
    co_return refusal(414, "The path and the query have more than " +
                               std::to_string(schema_client::kTargetBytesMax) + " bytes.");
  }
  if (call.method == "POST" || call.method == "PUT") {
    if (!is_json_type(request.media_type())) {
      co_return refusal(415, "Send the header Content-Type: " + std::string(kContentType) + ".");
    }
    call.body = CO_TRY(co_await exchange->read_body(kCallBytesMax));
    // Its copies in the request, and in that request's frame.
    CO_TRY(exchange->take_memory(2 * call.body.size()));
  }
  schema_client::ClusterRegistry registry(*CO_TRY(exchange->kafka("moldau-registry")), kCallTime);
  auto response = co_await registry.call(std::move(call));
  if (!response) co_return refusal(503, response.error().message);
  co_return console::Response{.status = response->status,
                              .content_type = std::string(kContentType),
                              .body = std::move(response->body)};
}

// Of console::refusal(), or of console::last_words().
std::string sentence_of(const console::Response& refused) {
  boost::json::error_code malformed;
  const boost::json::value body = boost::json::parse(refused.body, malformed);
  const auto* error = body.is_object() ? body.get_object().if_contains("error") : nullptr;
  if (error != nullptr && error->is_string()) return error->get_string().c_str();
  return refused.body.substr(0, refused.body.find('\n'));
}

void reword(const console::HttpRequest& request, console::Response& response) {
  if (response.content_type != kContentType) {
    std::string body = R"({"error_code":)" + std::to_string(response.status) + R"(,"message":)";
    base::append_json_string(body, sentence_of(response));
    response.body = body + "}";
  }
  const std::string accepted = base::lower(request.header("accept"));
  response.content_type = kContentType;
  if (accepted.contains(kContentType)) return;
  for (const std::string_view type : {"application/vnd.schemaregistry+json", "application/json"}) {
    if (!accepted.contains(type)) continue;
    response.content_type = type;
    return;
  }
}

console::HttpServerOptions as_registry(console::HttpServerOptions options) {
  options.setting = "moldau.registry.listener";
  options.reword = &reword;
  return options;
}

}  // namespace

RestServer::RestServer(broker::Admin& admin, rt::Loop& loop, console::HttpServerOptions options)
    : server_(admin, loop, as_registry(std::move(options))) {
  for (const char* method : {"GET", "POST", "PUT", "DELETE"}) {
    server_.add({.method = method, .path = "/{path...}", .handler = &relay}, false);
  }
}

}  // namespace moldau::registry_rest
