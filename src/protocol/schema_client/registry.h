// A schema registry as something that takes calls of Confluent's REST API: ours over Kafka's port
// (cluster_registry.h), or any over HTTP (http_registry.h). One loop; calls may overlap.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/time.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "schema_client/error.h"

namespace moldau::schema_client {

inline constexpr std::string_view kContentType = "application/vnd.schemaregistry.v1+json";

inline constexpr std::size_t kTargetBytesMax = 16384;

struct Call {
  std::string method = "GET";
  std::string target;  // the path with its query, escaped
  std::string body;
};

struct Response {
  int status = 0;
  std::string body;
};

// False for GET, for the lookup of a schema in a subject, and for checks of compatibility.
[[nodiscard]] bool changes(const Call& call);
// False for a deletion: made twice, that of the latest version would delete two.
[[nodiscard]] inline bool may_repeat(const Call& call) { return call.method != "DELETE"; }
// As one part of a path, or as a value in a query.
[[nodiscard]] std::string escaped(std::string_view text);
// "/subjects/" and the escaped name.
[[nodiscard]] std::string subject_path(std::string_view subject);

class Registry {
 public:
  Registry(const Registry&) = delete;
  Registry& operator=(const Registry&) = delete;
  virtual ~Registry() = default;

  [[nodiscard]] rt::Loop& loop() const { return *loop_; }
  // For messages: "the registry", with its address if it has one of its own.
  [[nodiscard]] virtual std::string name() const = 0;

  // A response of any status is a success. While the registry says that it has no leader, a call
  // that may_repeat() is made again, until the timeout.
  rt::Task<Result<Response>> call(Call call);
  // The body of a response that tells of success. Any other is an error.
  rt::Task<Result<std::string>> body_of(Call call);
  // Fails, with a warning, if the ids in a topic's records may be those of another registry.
  virtual rt::Task<Result<void>> check_ids_of(std::string topic);

 protected:
  Registry(rt::Loop& loop, base::Duration timeout, rt::StopToken token)
      : loop_(&loop), timeout_(timeout), token_(token) {}
  [[nodiscard]] rt::StopToken token() const { return token_; }

 private:
  virtual rt::Task<Result<Response>> call_once(const Call* call, base::Instant deadline) = 0;

  rt::Loop* loop_;
  base::Duration timeout_;
  rt::StopToken token_;
};

}  // namespace moldau::schema_client
