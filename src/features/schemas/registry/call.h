// A call of the REST API, as its method and target say it, and the right that it needs. Values; any
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "serde/framing.h"

namespace moldau::registry {

inline constexpr std::size_t kTargetBytesMax = std::size_t{16} << 10;
inline constexpr std::size_t kBodyBytesMax = std::size_t{4} << 20;
inline constexpr std::int32_t kLatest = -1;

// Confluent's error codes, which begin with the status of HTTP. The last three are ours.
enum class Code : std::int32_t {
  kBadRequest = 400,
  kNoRoute = 404,
  kWrongMethod = 405,
  kTooLarge = 413,
  kMalformedBody = 422,
  kDenied = 40301,
  kNoSubject = 40401,
  kNoVersion = 40402,
  kNoSchema = 40403,
  kSubjectSoftDeleted = 40404,
  kSubjectNotSoftDeleted = 40405,
  kVersionSoftDeleted = 40406,
  kVersionNotSoftDeleted = 40407,
  kNoSubjectConfig = 40408,
  kNoSubjectMode = 40409,
  kIncompatible = 40901,
  kInvalidSchema = 42201,
  kInvalidVersion = 42202,
  kInvalidLevel = 42203,
  kInvalidMode = 42204,
  kNotPermitted = 42205,
  kReferenced = 42206,
  kInvalidSubject = 42208,
  kSchemaTooLarge = 42209,
  kInvalidRuleSet = 42210,
  kStoreFailed = 50001,
  kTimedOut = 50002,
  kOverLimit = 42290,
  kOff = 50101,
  kNoLeader = 50301,
};

struct Response {
  std::int16_t status = 200;
  std::string body;
};

struct Refusal {
  Code code = Code::kBadRequest;
  std::string message;

  [[nodiscard]] Response response() const;
};

// Of a refusal's response.
[[nodiscard]] std::string message_of(const Response& response);

template <class T>
using Result = std::expected<T, Refusal>;

[[nodiscard]] inline std::unexpected<Refusal> refuse(Code code, std::string message) {
  return std::unexpected(Refusal{.code = code, .message = std::move(message)});
}

enum class Route : std::uint8_t {
  kRoot,
  kTypes,
  kContexts,
  kSchemas,
  kSchema,
  kSchemaText,
  kSchemaSubjects,
  kSchemaVersions,
  kBundle,      // what a broker needs to check records: bundle.h
  kForeignIds,  // of the subject's topic; the broker that gets the call responds
  kSubjects,
  kVersions,
  kVersion,
  kVersionText,
  kReferencedBy,
  kByMetadata,
  kLookUp,
  kCheck,
  kConfig,
  kMode,
  // The rest may change the registry.
  kRegister,
  kDeleteSubject,
  kDeleteVersion,
  kSetConfig,
  kDeleteConfig,
  kSetMode,
  kDeleteMode,
  kSkipIds,
};

// What is asked of the ACLs before the call is made. Outcome names what only the state can tell.
enum class Right : std::uint8_t {
  kNone,
  kDescribe,
  kWrite,
  kAlterConfigs,
  kAlterCluster,
  kClusterAction
};

struct Call {
  Route route = Route::kRoot;
  std::string subject;       // empty where the target names none
  std::int32_t version = 0;  // the same; or kLatest
  serde::SchemaName schema;
  std::vector<std::pair<std::string, std::string>> query;

  [[nodiscard]] static Result<Call> parse(std::string_view method, std::string_view target);

  [[nodiscard]] bool changes() const { return route >= Route::kRegister; }
  // Whether it leads to the same response when it is made twice.
  [[nodiscard]] bool may_repeat() const;
  // Whether it may parse schemas or a body, which can take long.
  [[nodiscard]] bool is_heavy() const;
  [[nodiscard]] Right right() const;

  // Empty if it is not given.
  [[nodiscard]] std::string_view option(std::string_view name) const;
  [[nodiscard]] bool flag(std::string_view name) const;
  // The first option or format that the registry does not know. Empty if it knows all.
  [[nodiscard]] std::string ignored_option() const;
};

// The topic whose ACLs apply to a subject.
[[nodiscard]] std::string_view topic_of(std::string_view subject);

}  // namespace moldau::registry
