// The records of _schemas: Confluent's JSON, and one record of our own. docs/formats.md has the
// rules. Values; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/uuid.h"
#include "registry/definition.h"

namespace moldau::registry {

struct Record {
  std::string key;
  std::optional<std::string> value;  // nothing: a tombstone
};

enum class KeyKind : std::uint8_t { kSchema, kConfig, kMode, kDeleteSubject, kClearSubject, kNoop };

// The subject of our NOOP record, which has the highest id. Other registries pass over it.
inline constexpr std::string_view kIdsSubject = "__moldau_ids";

struct Key {
  KeyKind kind = KeyKind::kNoop;
  std::string subject;       // empty: the whole registry
  std::int32_t version = 0;  // of kSchema

  // Nothing for a kind that we do not know, and for what is malformed.
  [[nodiscard]] static std::optional<Key> parse(std::string_view text);
  // With the fields in Confluent's order.
  [[nodiscard]] std::string text() const;
};

struct SchemaValue {
  std::int32_t id = 0;
  base::Uuid guid;
  Definition definition;
  bool deleted = false;
  std::string unknown;  // an object with the fields that we do not know, or empty

  [[nodiscard]] static std::optional<SchemaValue> parse(std::string_view text);
  [[nodiscard]] std::string text(const Key& key) const;
};

struct IdsValue {
  std::int32_t highest = 0;
  std::string promotion;  // the last one of the topic for which ids were skipped

  [[nodiscard]] static std::optional<IdsValue> parse(std::string_view text);
  [[nodiscard]] Record record() const;
};

}  // namespace moldau::registry
