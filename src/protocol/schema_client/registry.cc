#include "schema_client/registry.h"

#include <utility>

#include <boost/json.hpp>
#include <fmt/core.h>

#include "base/backoff.h"
#include "base/result.h"
#include "rt/sleep.h"
#include "security/http_text.h"

namespace moldau::schema_client {
namespace {

constexpr auto kRetryDelayMin = std::chrono::milliseconds(50);
constexpr auto kRetryDelayMax = std::chrono::seconds(1);
constexpr int kStatusOff = 501;

Error error_of(const std::string& registry, const Response& response) {
  Error error{.kind = ErrorKind::kRefused};
  boost::json::error_code malformed;
  const boost::json::value body = boost::json::parse(response.body, malformed);
  if (const auto* object = body.if_object()) {
    const auto* code = object->if_contains("error_code");
    const auto* message = object->if_contains("message");
    if (code != nullptr && code->is_int64()) error.code = code->get_int64();
    if (message != nullptr && message->is_string()) error.message = message->get_string().c_str();
  }
  if (response.status == kStatusOff) {
    error.kind = ErrorKind::kOff;
  } else if (response.status >= 500 || response.status == 408 || response.status == 429) {
    error.kind = ErrorKind::kAway;
  } else if (response.status == 404 && error.code / 100 == 404) {
    // A plain 404 comes from a wrong URL, and says nothing of schemas.
    error.kind = ErrorKind::kUnknown;
  }
  if (error.message.empty() || error.code == 404 || error.code == 401) {
    error.message = fmt::format("{} responds with the HTTP status {}{}{}", registry,
                                response.status, error.message.empty() ? "" : ": ", error.message);
  }
  return error;
}

// Confluent's 50002 to 50004: a timeout, a failed forwarding, no leader.
bool worth_another_call(const Response& response) {
  if (response.status == 500) {
    const std::int64_t code = error_of("", response).code;
    return code >= 50'002 && code <= 50'004;
  }
  return response.status == 429 || (response.status >= 502 && response.status <= 504);
}

}  // namespace

bool changes(const Call& call) {
  if (call.method == "GET") return false;
  if (call.method != "POST") return true;
  std::string_view path = std::string_view(call.target).substr(0, call.target.find('?'));
  if (path.starts_with("/compatibility/")) return false;
  constexpr std::string_view kSubjects = "/subjects/";
  if (path.ends_with('/')) path.remove_suffix(1);
  return !path.starts_with(kSubjects) || path.substr(kSubjects.size()).contains('/');
}

std::string escaped(std::string_view text) { return security::form_encoded(text); }

std::string subject_path(std::string_view subject) { return "/subjects/" + escaped(subject); }

rt::Task<Result<Response>> Registry::call(Call call) {
  if (call.target.size() > kTargetBytesMax) {
    co_return fail(ErrorKind::kRefused, "the subject's name is too long");
  }
  const base::Instant deadline = loop_->now() + timeout_;
  base::Backoff delays(kRetryDelayMin, kRetryDelayMax);
  for (;;) {
    const base::Instant began = loop_->now();
    Response response = CO_TRY(co_await call_once(&call, deadline));
    if (!may_repeat(call) || !worth_another_call(response)) co_return response;
    const base::Duration delay = delays.next(loop_->rng());
    // The last call needs time, too: else its timeout would hide what the registry said.
    const base::Duration needed = (loop_->now() - began) + kRetryDelayMax;
    if (loop_->now() + delay + needed >= deadline) co_return response;
    if (!co_await rt::sleep_for(*loop_, delay, token_)) {
      co_return fail(ErrorKind::kStopped, "the call was stopped");
    }
  }
}

rt::Task<Result<std::string>> Registry::body_of(Call call) {
  Response response = CO_TRY(co_await this->call(std::move(call)));
  if (response.status / 100 != 2) co_return std::unexpected(error_of(name(), response));
  co_return std::move(response.body);
}

// Whoever names a registry says that it is the right one.
rt::Task<Result<void>> Registry::check_ids_of(std::string /*topic*/) { co_return {}; }

}  // namespace moldau::schema_client
