#include "registry_host/produce_judge.h"

#include <algorithm>
#include <array>
#include <utility>
#include <variant>

#include <fmt/core.h>

#include "base/utf8.h"
#include "metadata/derived_topic.h"
#include "registry/call.h"

namespace moldau::broker {
namespace {

// A schema's own text can be in an error, and a response lists a hundred of them.
constexpr std::size_t kObjectionBytesMax = 1000;

// The topic of a rehearsal also takes the schemas of its original.
bool has_subject(const KnownSchema& known, std::string_view subject) {
  return std::ranges::binary_search(known.subjects, subject) ||
         (subject.starts_with(metadata::kRehearsalPrefix) &&
          has_subject(known, subject.substr(metadata::kRehearsalPrefix.size())));
}

}  // namespace

SchemaJudge::SchemaJudge(const SchemaDemands& demands, SchemaLookup& lookup, base::Instant now)
    : topic_(demands.topic),
      naming_(demands.naming),
      discreet_(demands.discreet),
      lookup_(&lookup),
      now_(now),
      key_{.demand = demands.key, .word = "key", .header = serde::kKeySchemaHeader},
      value_{.demand = demands.value, .word = "value", .header = serde::kValueSchemaHeader} {}

void SchemaJudge::begin(bool on_loop) {
  on_loop_ = on_loop;
  steps_ = on_loop ? kCheckStepsOnLoop : kCheckStepsPerBatch;
}

std::string_view SchemaJudge::objection(const record::CheckedRecord& record) {
  if (steps_ < 0) return {};  // The batch is refused, or goes to a worker.
  const auto passes = [&](Side& side, const std::optional<base::Bytes>& bytes) {
    return side.demand == config::SchemaDemand::kNone || !bytes || judge(side, *bytes, record);
  };
  if (passes(key_, record.key) && passes(value_, record.value)) return {};
  return objection_;
}

void SchemaJudge::note_passing(record::RecordCheck& check) const {
  const auto note = [](const Side& side, record::Passing& passing) {
    passing = {.all = side.demand == config::SchemaDemand::kNone};
    if (!side.passing_id) return;
    base::store_be(
        &passing.opening.emplace(std::array<std::byte, serde::kIdFrameBytes>{serde::kIdMagic})[1],
        *side.passing_id);
  };
  note(key_, check.keys);
  note(value_, check.values);
}

void SchemaJudge::learn(const serde::SchemaName& name, KnownSchemaPtr known) {
  Named& named = *std::ranges::find(named_, name, &Named::name);
  named.known = std::move(known);
  named.from_leader = true;
  for (Side* side : {&key_, &value_}) {
    side->passing_id.reset();
    side->granted = nullptr;
  }
}

bool SchemaJudge::recall(const serde::SchemaName& name, base::Instant now) {
  Named& named = *std::ranges::find(named_, name, &Named::name);
  if (named.known != nullptr) return false;
  named.known = lookup_->cached(name, now);
  named.is_pending = named.known == nullptr;
  return !named.is_pending;
}

bool SchemaJudge::judge(Side& side, base::Bytes bytes, const record::CheckedRecord& record) {
  const auto header = record.header_count == 0 ? std::nullopt : record.last_header(side.header);
  if (!header && side.passing_id && serde::id_in(bytes) == side.passing_id) return true;
  const auto framed = serde::unframe(bytes, header);
  if (!framed && header) {
    return refuse(
        fmt::format("The header {} holds neither the id nor the GUID of a schema.", side.header));
  }
  if (!framed) {
    return refuse(
        fmt::format("The {0} names no schema, and moldau.schema.{0} of the topic demands "
                    "one. Produce it with a serializer of the schema registry.",
                    side.word));
  }
  Named* named = find_named(framed->schema);
  if (named == nullptr) {
    return refuse(fmt::format("The batch names more than {} schemas. Send smaller batches.",
                              kSchemasInBatchMax));
  }
  if (named->known != nullptr) return judge_named(side, *named, *framed);
  if (!named->from_leader) {
    add_pending_lookup(*named);
    return true;
  }
  return refuse(
      fmt::format("The {} names the schema with {}, which this cluster's registry does "
                  "not have. Register the schema there.",
                  side.word, serde::describe(named->name)));
}

bool SchemaJudge::judge_named(Side& side, Named& named, const serde::Framed& framed) {
  const KnownSchema& known = *named.known;
  const bool by_type = naming_ != config::SubjectNaming::kTopic;
  const bool full = side.demand == config::SchemaDemand::kFull;
  if ((by_type || full) && !known.schema) {
    return refuse(fmt::format("The {} names the schema with {}, which is not valid: {}", side.word,
                              serde::describe(named.name), detail_of(named, known.schema.error())));
  }
  const base::Bytes payload = by_type || full ? serde::payload_of(framed, scratch_) : base::Bytes();
  std::string_view type;
  if (by_type) {
    const auto record_name = (*known.schema)->record_name(payload);
    if (!record_name) return misfit(side, named, record_name.error());
    type = *record_name;
    if (type.empty()) {
      return refuse(
          fmt::format("The schema with {} gives the {} no name of a type, after which "
                      "moldau.schema.subject of the topic names subjects.",
                      serde::describe(named.name), side.word));
    }
  }
  if (side.granted != &known || side.granted_type != type) {
    const std::string subject = subject_of(side, type);
    if (!has_subject(known, subject)) {
      if (!named.from_leader) {
        add_pending_lookup(named);
        return true;
      }
      return refuse(
          fmt::format("The {} names the schema with {}, which is no version of the "
                      "subject {}. Register it under that subject.",
                      side.word, serde::describe(named.name),
                      by_type && !may_quote(named) ? subject_of(side, "TYPE") : subject));
    }
    side.granted = &known;
    side.granted_type = type;
  }
  if (full) return judge_bytes(side, named, payload);
  const auto* id = std::get_if<std::int32_t>(&named.name);
  if (id != nullptr && !by_type) side.passing_id = *id;
  return true;
}

bool SchemaJudge::judge_bytes(const Side& side, const Named& named, base::Bytes payload) {
  if (!on_loop_) steps_ += kCheckStepsPerByte * std::ssize(payload);
  const auto valid = (*named.known->schema)->validate(payload, steps_);
  if (steps_ >= 0) return valid || misfit(side, named, valid.error());
  return refuse(
      fmt::format("Checking the batch up to here takes more than the limit of {} steps and {} for "
                  "each byte. Send smaller batches, or simplify the schema with {}.",
                  kCheckStepsPerBatch, kCheckStepsPerByte, serde::describe(named.name)));
}

bool SchemaJudge::misfit(const Side& side, const Named& named, const serde::Error& error) {
  return refuse(fmt::format("The {} does not fit the schema with {}: {}", side.word,
                            serde::describe(named.name), detail_of(named, error)));
}

SchemaJudge::Named* SchemaJudge::find_named(const serde::SchemaName& name) {
  const auto at = std::ranges::find(named_, name, &Named::name);
  if (at != named_.end()) return &*at;
  if (named_.size() == kSchemasInBatchMax) return nullptr;
  named_.push_back({.name = name, .known = lookup_->cached(name, now_)});
  return &named_.back();
}

std::string SchemaJudge::subject_of(const Side& side, std::string_view type) const {
  if (naming_ == config::SubjectNaming::kRecord) return std::string(type);
  return std::string(topic_).append("-").append(type.empty() ? side.word : type);
}

bool SchemaJudge::may_quote(const Named& named) const {
  return !discreet_ || std::ranges::count(named.known->subjects, topic_, registry::topic_of) > 0;
}

std::string SchemaJudge::detail_of(const Named& named, const serde::Error& error) const {
  return may_quote(named)
             ? error.text()
             : "the reason is left out, because that schema has other ACLs than the topic.";
}

void SchemaJudge::add_pending_lookup(Named& named) {
  if (std::exchange(named.is_pending, true)) return;
  pending_lookups_.push_back({.name = named.name, .cached = named.known != nullptr});
}

bool SchemaJudge::refuse(std::string why) {
  objection_ = std::move(why);
  if (objection_.size() > kObjectionBytesMax) {
    const std::size_t end = base::utf8_prefix(objection_, kObjectionBytesMax).size();
    objection_.replace(end, std::string::npos, "...");
  }
  return false;
}

}  // namespace moldau::broker
