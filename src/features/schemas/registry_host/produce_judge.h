// Judges the records of one produced batch by the schemas that they name. It reads the node's cache
// and never waits: what only the registry's leader can tell is listed as doubts. One thread at a
// time, which may be a worker.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "config/topic_config.h"
#include "record/record_check.h"
#include "registry_host/schema_lookup.h"
#include "serde/framing.h"

namespace moldau::broker {

inline constexpr std::size_t kSchemasInBatchMax = 256;
// A few milliseconds.
inline constexpr serde::Steps kCheckStepsOnLoop = 100'000;
inline constexpr serde::Steps kCheckStepsPerBatch = 32'000'000;
inline constexpr serde::Steps kCheckStepsPerByte = 32;

struct SchemaDemands {
  std::string_view topic;  // outlives the judge
  config::SchemaDemand key = config::SchemaDemand::kNone;
  config::SchemaDemand value = config::SchemaDemand::kNone;
  config::SubjectNaming naming = config::SubjectNaming::kTopic;
  // With ACLs: an objection quotes only schemas of the topic's own subjects, which a producer may
  // read.
  bool discreet = false;
};

class SchemaJudge {
 public:
  SchemaJudge(const SchemaDemands& demands, SchemaLookup& lookup, base::Instant now);

  // As BatchCheck.
  void begin(bool on_loop);
  [[nodiscard]] bool needs_worker() const { return on_loop_ && steps_ < 0; }

  // As record::RecordCheck. A record in doubt passes.
  [[nodiscard]] std::string_view objection(const record::CheckedRecord& record);
  // Tells `check` which records pass by their id alone.
  void note_passing(record::RecordCheck& check) const;

  struct Doubt {
    serde::SchemaName name;
    bool cached = false;  // The cache has the schema, but not in the subject that is needed.
  };
  // In the order of the records.
  [[nodiscard]] const std::vector<Doubt>& doubts() const { return doubts_; }
  // What the leader has said; null for a schema that does not exist.
  void learn(const serde::SchemaName& name, KnownSchemaPtr known);
  // Takes the schema from the cache if that has it by now, and had not.
  [[nodiscard]] bool recall(const serde::SchemaName& name, base::Instant now);
  // Before the next walk. Call it when every doubt is cleared, or one schema does not exist: that
  // refuses the batch, whatever the other doubts are.
  void close_doubts() { doubts_.clear(); }

 private:
  struct Named {
    serde::SchemaName name;
    KnownSchemaPtr known;
    bool doubted = false;
    bool from_leader = false;
  };
  struct Side {
    config::SchemaDemand demand = config::SchemaDemand::kNone;
    std::string_view word;  // "key" or "value"
    std::string_view header;
    // The id that has last passed, if the id alone decides.
    std::optional<std::int32_t> passing_id;
    // The schema and type whose subject has last been found.
    const KnownSchema* granted = nullptr;
    std::string_view granted_type;
  };

  [[nodiscard]] bool judge(Side& side, base::Bytes bytes, const record::CheckedRecord& record);
  [[nodiscard]] bool judge_named(Side& side, Named& named, const serde::Framed& framed);
  [[nodiscard]] bool judge_bytes(const Side& side, const Named& named, base::Bytes payload);
  [[nodiscard]] bool misfit(const Side& side, const Named& named, const serde::Error& error);
  // Null when the batch names too many schemas.
  [[nodiscard]] Named* find_named(const serde::SchemaName& name);
  [[nodiscard]] std::string subject_of(const Side& side, std::string_view type) const;
  [[nodiscard]] bool may_quote(const Named& named) const;
  [[nodiscard]] std::string detail_of(const Named& named, const serde::Error& error) const;
  void doubt(Named& named);
  [[nodiscard]] bool refuse(std::string why);

  std::string_view topic_;
  config::SubjectNaming naming_;
  bool discreet_;
  SchemaLookup* lookup_;
  base::Instant now_;
  bool on_loop_ = false;
  serde::Steps steps_ = kCheckStepsPerBatch;
  Side key_;
  Side value_;
  std::vector<Named> named_;
  std::vector<Doubt> doubts_;
  std::string objection_;
  std::string scratch_;
};

}  // namespace moldau::broker
