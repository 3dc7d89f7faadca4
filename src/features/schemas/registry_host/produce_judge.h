// SchemaJudge validates the records of one produced batch against the schemas that they name. It
// reads the node's cache and never waits: schemas for which the registry's leader must be asked are
// listed as pending lookups. One thread uses it at a time, which may be a worker thread.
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
// The validation steps that a batch may take on the event loop, which last a few milliseconds.
inline constexpr serde::Steps kCheckStepsOnLoop = 100'000;
inline constexpr serde::Steps kCheckStepsPerBatch = 32'000'000;
inline constexpr serde::Steps kCheckStepsPerByte = 32;

struct SchemaDemands {
  std::string_view topic;  // The name must outlive the SchemaJudge.
  config::SchemaDemand key = config::SchemaDemand::kNone;
  config::SchemaDemand value = config::SchemaDemand::kNone;
  config::SubjectNaming naming = config::SubjectNaming::kTopic;
  // True if the cluster has ACLs. An error message then quotes only schemas of the topic's own
  // subjects, which a producer may read.
  bool discreet = false;
};

class SchemaJudge {
 public:
  SchemaJudge(const SchemaDemands& demands, SchemaLookup& lookup, base::Instant now);

  // Starts a pass over the batch, on the event loop or on a worker thread, as in BatchCheck.
  void begin(bool on_loop);
  [[nodiscard]] bool needs_worker() const { return on_loop_ && steps_ < 0; }

  // Returns why the record is invalid, or an empty view, as in record::RecordCheck. A record whose
  // schema still needs a lookup passes for now.
  [[nodiscard]] std::string_view objection(const record::CheckedRecord& record);
  // Tells `check` which records are valid by their schema id alone.
  void note_passing(record::RecordCheck& check) const;

  struct PendingLookup {
    serde::SchemaName name;
    bool cached = false;  // The cache has the schema, but not under the required subject.
  };
  // Returns the schemas for which the leader must be asked, in the order of the records.
  [[nodiscard]] const std::vector<PendingLookup>& pending_lookups() const {
    return pending_lookups_;
  }
  // Stores the leader's response to a lookup. `known` is null if the schema does not exist.
  void learn(const serde::SchemaName& name, KnownSchemaPtr known);
  // Looks in the cache again for a schema that was missing, and returns true if it is there now.
  [[nodiscard]] bool recall(const serde::SchemaName& name, base::Instant now);
  // Clears the pending lookups before the next pass over the batch. Call it when all are resolved,
  // or when one schema does not exist: that rejects the batch, whatever the other lookups yield.
  void clear_pending_lookups() { pending_lookups_.clear(); }

 private:
  struct Named {
    serde::SchemaName name;
    KnownSchemaPtr known;
    bool is_pending = false;
    bool from_leader = false;
  };
  struct Side {
    config::SchemaDemand demand = config::SchemaDemand::kNone;
    std::string_view word;  // It is "key" or "value", for error messages.
    std::string_view header;
    // The last schema id that passed, if the id alone decides whether a record is valid.
    std::optional<std::int32_t> passing_id;
    // The schema and the type that were last found under the required subject.
    const KnownSchema* granted = nullptr;
    std::string_view granted_type;
  };

  [[nodiscard]] bool judge(Side& side, base::Bytes bytes, const record::CheckedRecord& record);
  [[nodiscard]] bool judge_named(Side& side, Named& named, const serde::Framed& framed);
  [[nodiscard]] bool judge_bytes(const Side& side, const Named& named, base::Bytes payload);
  [[nodiscard]] bool misfit(const Side& side, const Named& named, const serde::Error& error);
  // Finds or adds the entry for `name`. Returns null if the batch names too many schemas.
  [[nodiscard]] Named* find_named(const serde::SchemaName& name);
  [[nodiscard]] std::string subject_of(const Side& side, std::string_view type) const;
  [[nodiscard]] bool may_quote(const Named& named) const;
  [[nodiscard]] std::string detail_of(const Named& named, const serde::Error& error) const;
  void add_pending_lookup(Named& named);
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
  std::vector<PendingLookup> pending_lookups_;
  std::string objection_;
  std::string scratch_;
};

}  // namespace moldau::broker
