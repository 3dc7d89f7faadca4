// The REST API as a function of the state: a response, and the records that must be committed
// before it is sent. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "registry/call.h"
#include "registry/state.h"

namespace moldau::registry {

// Of what is new. An inherited log loads whole.
inline constexpr std::size_t kSubjectBytesMax = 1024;
// Metadata, a rule set, or the configuration of a subject.
inline constexpr std::size_t kContractBytesMax = std::size_t{256} << 10;
// In the JSON of a call, where a schema is one. Metadata and rules of that size have fewer.
inline constexpr std::size_t kBodyValuesMax = 100'000;
// A schema with all that it refers to, also through others.
inline constexpr std::size_t kBundleBytesMax = std::size_t{4} << 20;
// The schemas that one call parses.
inline constexpr std::size_t kParsedBytesMax = std::size_t{32} << 20;
// The reasons in a response about compatibility.
inline constexpr std::size_t kReasonsMax = 20;
// A skip passes over this many ids, and by chance up to as many again: so two histories that begin
// at one backup are unlikely to meet.
inline constexpr std::int32_t kSkippedIdsMin = 100'000;

struct Circumstances {
  // Why the log takes no records, as a sentence; empty if it does.
  std::string read_only;
  std::size_t bytes_max = SIZE_MAX;  // for State::bytes()
  // The memory of one parsed schema with all that it refers to.
  std::size_t built_bytes_max = SIZE_MAX;
  std::uint64_t chance = 0;
  // The filter of lists; empty for all. A call that is_heavy() does not use it.
  std::function<bool(std::string_view subject)> may_see;
};

// The driver withholds it, and appends nothing, unless the caller has the rights that it names.
struct Outcome {
  Response response;
  std::vector<Record> records;
  std::string change;             // what the records do, for the audit trail
  std::string warning;            // about the schema that they add, for the log
  std::vector<TextHash> learned;  // for State::remember()

  std::vector<std::string> sees_one_of;  // the subjects of a schema that is read by id
  std::vector<std::string> sees_all_of;  // the subjects that a request refers to
  bool alters_cluster = false;
};

[[nodiscard]] Outcome respond(const State& state, const Call& call, std::string_view body,
                              const Circumstances& circumstances);

// The log may lack ids that clients were given, so the next one lies well beyond them.
[[nodiscard]] IdsValue after_skip(IdsValue ids, std::uint64_t chance);

}  // namespace moldau::registry
