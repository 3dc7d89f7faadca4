// State is what the records of _schemas say. Only replay() changes it, which checks no precondition
// (compaction removes the records that others rested on) and parses no schema. Any number of
// threads may read it while nobody replays.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "registry/records.h"
#include "serde/schema.h"

namespace moldau::registry {

// The versions that have one id share it.
struct Stored {
  std::int32_t id = 0;
  base::Uuid guid;
  Definition definition;
  // By serde::TextForm; 0 until State::remember() has been told.
  mutable std::array<std::uint64_t, 4> text_hashes{};
};

// What a call has learned by parsing a stored schema. It spares later calls the parsing of each
// version of a subject.
struct TextHash {
  std::int32_t id = 0;
  base::Uuid guid;
  serde::TextForm form = serde::TextForm::kCanonical;
  std::uint64_t hash = 0;
};

struct Version {
  std::shared_ptr<const Stored> schema;
  bool deleted = false;  // softly: it is still found by its id
  std::string unknown;   // as in SchemaValue
};

using Versions = std::map<std::int32_t, Version>;
using Subjects = std::map<std::string, Versions, std::less<>>;

// Valid until the next replay.
struct Place {
  std::string_view subject;
  std::int32_t number = 0;
  const Version* version = nullptr;
};

class State {
 public:
  State() = default;
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  void replay(std::string_view key, std::optional<std::string_view> value);
  // As for replay(), nobody may read meanwhile. It changes no response.
  void remember(const std::vector<TextHash>& hashes);

  // None is without versions.
  [[nodiscard]] const Subjects& subjects() const { return subjects_; }
  [[nodiscard]] const Versions* versions(std::string_view subject) const;
  [[nodiscard]] const Version* version(std::string_view subject, std::int32_t number) const;
  // By subject and version.
  [[nodiscard]] std::vector<Place> places_of(std::int32_t id) const;
  [[nodiscard]] std::vector<Place> referrers_of(std::string_view subject,
                                                std::int32_t number) const;
  // An inherited log can give one id to two schemas. Then that of the first subject counts.
  [[nodiscard]] const Stored* with_id(std::int32_t id) const;
  // Of several, these two find the lowest id.
  [[nodiscard]] const Stored* with_guid(const base::Uuid& guid) const;
  [[nodiscard]] const Stored* with_definition(const Definition& definition) const;

  // The value of the CONFIG or MODE record; empty if there is none. No subject: the global one.
  [[nodiscard]] std::string_view setting(KeyKind kind, std::string_view subject) const;

  [[nodiscard]] const IdsValue& ids() const { return ids_; }
  // The id for a new schema. ids().highest must be below INT32_MAX.
  [[nodiscard]] std::int32_t next_id() const;
  // After compaction a replay would come to a lower id, unless ids().record() is written.
  [[nodiscard]] bool ids_unsaved() const;

  // Compaction compares bytes, so each spelling that the key has in the log gets one.
  void add_tombstones(const Key& key, std::vector<Record>& records) const;

  [[nodiscard]] std::size_t version_count() const { return places_.size(); }
  // An estimate of its memory.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // Records that are malformed, of an unknown kind, or of another context. They stay in the log.
  [[nodiscard]] std::size_t passed_over() const { return passed_over_; }

 private:
  // The views are of the keys of subjects_, and of the references of stored schemas.
  using Name = std::pair<std::string_view, std::int32_t>;

  [[nodiscard]] bool apply(const Key& key, std::optional<std::string_view> value);
  void note_spelling(const Key& key, std::string_view spelling, bool has_value);
  void put(const Key& key, SchemaValue value);
  void remove(std::string_view subject, std::int32_t number);
  void clear_deleted(std::string_view subject);
  [[nodiscard]] bool set(const Key& key, std::optional<std::string_view> value);
  [[nodiscard]] Place place_of(Name name) const;

  Subjects subjects_;
  std::set<std::pair<std::int32_t, Name>> places_;
  std::set<std::pair<Name, Name>> referrers_;  // the version that is referred to comes first
  std::set<std::tuple<base::Uuid, std::int32_t, Name>> guids_;
  std::set<std::tuple<std::uint64_t, std::int32_t, Name>> hashes_;  // of definitions
  std::map<std::pair<KeyKind, std::string>, std::string> settings_;
  std::set<std::pair<std::string, std::string>> spellings_;  // Key::text(), and another one
  IdsValue ids_;
  std::int32_t saved_id_ = 0;
  std::size_t bytes_ = 0;
  std::size_t passed_over_ = 0;
};

}  // namespace moldau::registry
