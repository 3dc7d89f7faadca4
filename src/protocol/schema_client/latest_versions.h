// Finds the schema by which an SQL query reads records: the latest version of the subject that has
// the schema with which they were written (the writer's schema). A subject's latest version is
// fetched only once, so that a running query keeps its meaning.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "schema_client/stored_schema.h"
#include "serde/reading.h"
#include "serde/renamings.h"

namespace moldau::schema_client {

// kWriterSubjectsMax limits the subjects that are candidates for one writer's schema; with more,
// its records are read as written. kLatestSubjectsMax limits the subjects whose latest version is
// remembered.
inline constexpr std::size_t kWriterSubjectsMax = 16;
inline constexpr std::size_t kLatestSubjectsMax = 10'000;
// At most this many versions between a writer's schema and the latest are read, to find out whether
// a Protobuf field was renamed, or was dropped and its number reused (serde/renamings.h).
inline constexpr std::int32_t kVersionsBetweenMax = 100;

struct ReadingPlan {
  std::vector<base::TopicName> topics;
  // True for a continuous query, which waits for an unreachable schema registry. Any other query
  // warns, and reads records as they were written.
  bool continuous = false;
  serde::Reading reading;
};

struct LaterSchema {
  LoadedSchema loaded;
  // The Protobuf numbers of fields and enum values that a version between the writer's and this one
  // has dropped, so that they now mean something new.
  serde::Numbers reused;
};

class LatestVersions {
 public:
  LatestVersions(Registry& registry, ReadingPlan plan)
      : registry_(&registry), plan_(std::move(plan)) {}

  [[nodiscard]] ReadingPlan& plan() { return plan_; }
  // Returns the latest version in the subject of the schema `writer`. Returns nullopt if `writer`
  // is the latest itself. If the latest cannot be found, it also returns nullopt, and adds a
  // warning to the plan.
  rt::Task<Result<std::optional<LaterSchema>>> after(serde::SchemaName name,
                                                     const LoadedSchema* writer);

 private:
  struct Latest {
    std::int32_t id = 0;  // 0 for a subject that does not exist
    std::int32_t version = 0;
  };

  struct Successor {
    // The schema id of the latest version. If that is the writer's id, the other fields are empty.
    std::int32_t id = 0;
    std::string subject;
    std::int32_t written_version = 0;
  };

  rt::Task<Result<std::optional<LaterSchema>>> find(serde::SchemaName name,
                                                    const LoadedSchema* writer);
  rt::Task<Result<Successor>> successor_of(std::int32_t id, serde::Format format);
  rt::Task<Result<serde::Numbers>> reused_among(serde::Numbers renamed, Successor successor);
  rt::Task<Result<Latest>> latest_of(std::string subject);
  rt::Task<std::string> why_unrelated(std::string subject, std::int32_t version,
                                      serde::Format format, std::int32_t latest_id);
  rt::Task<bool> is_latest_of_a_topic(std::int32_t id);

  Registry* registry_;
  ReadingPlan plan_;
  std::map<std::string, Latest> latest_;
  // Set once the schema registry was unreachable, so that the query does not wait for it again.
  bool gave_up_ = false;
};

}  // namespace moldau::schema_client
