// The types of one Avro schema as a graph, and what is done with them. Immutable once parsed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "serde/internal/errors.h"
#include "serde/internal/json.h"
#include "serde/schema.h"

namespace moldau::serde::avro {

using errors::cited;
using errors::in_field;
using errors::in_item;
using errors::refuse;

// With its namespace, which each type within repeats.
inline constexpr std::size_t kNameBytesMax = 512;
inline constexpr std::size_t kAliasesMax = 1000;  // of one type or field
// A step is a value. Nulls and empty records take no bytes, so a short array can claim any number.
inline constexpr std::size_t kStepsPerRecord = 4096;
inline constexpr std::size_t kStepsPerByte = 16;
// In place of kStepsPerRecord for JSON: defaults fill in what it leaves out, and unions are tried.
inline constexpr std::size_t kStepsPerText = 32 * kStepsPerRecord;
inline constexpr std::size_t kComparisonStepsMax = 2'000'000;
// Of the JSON for one record, in which each value repeats its field's name.
inline constexpr std::size_t kJsonBytesMax = std::size_t{64} << 20;

enum class Kind : std::uint8_t {
  kNull,
  kBoolean,
  kInt,
  kLong,
  kFloat,
  kDouble,
  kBytes,
  kString,
  kRecord,
  kEnum,
  kFixed,
  kArray,
  kMap,
  kUnion,
};

enum class Logical : std::uint8_t {
  kNone,
  kDecimal,
  kUuid,
  kDate,
  kTime,
  kTimestamp,
  kLocalTimestamp,
  kDuration,
};

// What a name of Connect or Debezium says of a value: see connect.h.
struct ConnectType {
  Logical logical = Logical::kNone;
  int scale = 0;
  bool is_variable = false;  // a decimal that is a record of its scale and its bytes

  [[nodiscard]] bool is_known() const { return logical != Logical::kNone; }
  [[nodiscard]] bool is_time() const { return is_known() && logical != Logical::kDecimal; }
};

struct Model;
struct Type;

struct Field {
  const Type* type = nullptr;
  std::string_view name;
  const json::Value* source = nullptr;
};

struct Type {
  Kind kind = Kind::kNull;
  Logical logical = Logical::kNone;
  int scale = 0;  // digits after the point, of a decimal or of seconds
  int precision = 0;
  ConnectType connect_type;
  std::size_t size = 0;  // of a fixed
  std::vector<Field> fields;
  std::vector<const Type*> inner;  // a union's branches, or the one type in an array or a map
  std::span<const json::Value> symbols;
  std::map<std::string_view, std::size_t> positions;  // of fields or symbols
  std::string name;                                   // with its namespace
  const json::Value* source = nullptr;
  const Model* owner = nullptr;
  std::size_t fields_hash = 0;  // of their names, in any order
  std::vector<bool> contested;  // for each branch: its JSON may look like that of another

  [[nodiscard]] bool is_named() const { return !name.empty(); }
  [[nodiscard]] std::string_view space() const;
  [[nodiscard]] std::string_view short_name() const;
  // The name of a named type, else of its kind: what tells the branches of a union apart.
  [[nodiscard]] std::string_view label() const;
  // With their namespaces.
  [[nodiscard]] std::vector<std::string> aliases() const;
};

struct Model {
  json::Document document;
  std::vector<std::unique_ptr<Type>> types;
  std::map<std::string_view, const Type*> named;  // those that it defines or uses
  const Type* root = nullptr;
  std::vector<Error> flaws;  // for Schema::unchecked()
};

[[nodiscard]] std::string_view keyword_of(Kind kind);
// "int", "record a.B", "union of null, string", for messages.
[[nodiscard]] std::string described(const Type& type);
[[nodiscard]] std::string full_name(std::string_view name, std::string_view space);
// The items of the member "aliases".
[[nodiscard]] std::span<const json::Value> aliases_in(const json::Value& source);

// Fills in the rest of a model that has its document.
[[nodiscard]] Result<void> build(Model& model, std::span<const Model* const> references);
[[nodiscard]] std::string text_of(const Model& model, TextForm form);
// By their kinds and names alone. Neither is a union.
[[nodiscard]] bool matches(const Type& reader, const Type& writer);
// Java's rules leave out logical types, and whether a default fits its field.
enum class Rules : std::uint8_t { kStrict, kJava };
[[nodiscard]] std::vector<Error> differences(const Type& reader, const Type& writer, Steps& steps,
                                             Rules rules = Rules::kStrict);

[[nodiscard]] Result<void> check(const Type& type, base::Bytes payload, Steps& left);
[[nodiscard]] Result<const Type*> branch_of(const Type& of_union, base::Bytes payload);
// After an error `out` holds a part.
[[nodiscard]] Result<void> decode(const Type& type, base::Bytes payload, std::string& out);
struct Encoded {
  std::string payload;
  std::optional<Error> wrong_unit;  // of the first such time. The path is only its field's name.
};
[[nodiscard]] Result<Encoded> encode(const Type& type, std::string_view text);
// Nothing if it does not fit. Takes what it spends off `steps`.
[[nodiscard]] std::optional<std::string> encode_default(const Type& type, const json::Value& value,
                                                        Steps& steps);

}  // namespace moldau::serde::avro
