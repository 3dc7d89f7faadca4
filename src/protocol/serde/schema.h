// A parsed schema of Avro, Protobuf or JSON Schema: what a registry, a broker and a reader ask of
// it. A schema is immutable, and any thread may use it. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace moldau::serde {

inline constexpr std::size_t kSchemaBytesMax = std::size_t{1} << 20;
// Of the nesting in a schema, and in a record.
inline constexpr std::size_t kDepthMax = 100;
// All schemas that one refers to, also through others.
inline constexpr std::size_t kReferencesMax = 1000;

enum class Format : std::uint8_t { kAvro, kProtobuf, kJson };

// "AVRO", "PROTOBUF" and "JSON", as a registry's schemaType.
[[nodiscard]] std::string_view name_of(Format format);
[[nodiscard]] std::optional<Format> format_named(std::string_view name);

struct Error {
  std::string path;     // of the field, such as "legs[2].odds"; empty for the whole
  std::string message;  // a sentence

  [[nodiscard]] std::string text() const;  // both
};

template <class T>
using Result = std::expected<T, Error>;

enum class TextForm : std::uint8_t {
  kCanonical,   // what a registry stores and returns; equal texts and references are one schema
  kNormalized,  // the same for normalize=true
  kSerialized,  // Protobuf's descriptor in base64; for the other formats as kCanonical
  // Never stored or served. Equal for two schemas exactly when a lookup finds one by the other.
  kIdentity,
};

// What is left to a series of validations or comparisons, each of which also has a limit of its
// own and takes off what it has spent. Once it is negative, the last result does not count.
using Steps = std::int64_t;

struct Reading;  // reading.h
// As Schema::to_json(). One thread at a time.
using Reader = std::function<Result<void>(base::Bytes payload, std::string& out)>;

// A payload is what follows the id in a key or value: for Protobuf it begins with message indexes.
class Schema {
 public:
  Schema() = default;
  Schema(const Schema&) = delete;
  Schema& operator=(const Schema&) = delete;
  virtual ~Schema() = default;

  [[nodiscard]] virtual Format format() const = 0;
  [[nodiscard]] virtual std::string text(TextForm form) const = 0;
  // What it holds, without its references.
  [[nodiscard]] virtual std::size_t heap_bytes() const = 0;

  // Why this schema cannot read what `writer` wrote, which has the same format. Empty if it can.
  [[nodiscard]] virtual std::vector<Error> cannot_read(const Schema& writer, Steps& left) const = 0;
  [[nodiscard]] std::vector<Error> cannot_read(const Schema& writer) const {
    Steps left = INT64_MAX;
    return cannot_read(writer, left);
  }
  // The documents that a $ref names and that are not among the references. Other registries fetch
  // them, and so have stored such schemas.
  [[nodiscard]] virtual std::span<const std::string> missing() const { return {}; }
  // What validate() cannot check, or what is not understood, like a broken logical type. parse()
  // takes such a schema, because other registries do.
  [[nodiscard]] virtual std::vector<Error> unchecked() const { return {}; }

  // The full name of the payload's type, for subjects that are named after it. It may be empty.
  [[nodiscard]] virtual Result<std::string_view> record_name(base::Bytes payload) const = 0;
  // Also fails for a schema with a keyword or pattern that cannot be checked. The steps that it
  // takes are limited by the payload's size.
  [[nodiscard]] virtual Result<void> validate(base::Bytes payload, Steps& left) const = 0;
  [[nodiscard]] Result<void> validate(base::Bytes payload) const {
    Steps left = INT64_MAX;
    return validate(payload, left);
  }
  // Appends plain JSON on one line. After an error `out` is as it was.
  [[nodiscard]] virtual Result<void> to_json(base::Bytes payload, std::string& out) const = 0;
  // Gives this schema's payloads with the names and defaults of `latest`, which has the same format
  // and may be this one. Fields that it has dropped stay. All three outlive the result.
  [[nodiscard]] virtual Reader reader(const Schema& /*latest*/, Reading& /*reading*/) const {
    return [this](base::Bytes payload, std::string& out) { return to_json(payload, out); };
  }
  // The payload of what to_json() writes. `type` names a Protobuf message; empty for the first.
  [[nodiscard]] virtual Result<std::string> from_json(std::string_view json,
                                                      std::string_view type) const = 0;
  // Like from_json(), for what a person or a program has written. It also refuses a number for a
  // time that is clearly in another unit than the schema names, which a stored record may have.
  [[nodiscard]] virtual Result<std::string> from_input(std::string_view json,
                                                       std::string_view type) const = 0;
};

using SchemaPtr = std::shared_ptr<const Schema>;

// `name` is what the referring schema calls it: a type's name, an import's path, or a $ref.
struct Reference {
  std::string name;
  SchemaPtr schema;
};

// The result keeps its references alive. Protobuf is text, or a descriptor in base64.
[[nodiscard]] Result<SchemaPtr> parse(Format format, std::string_view text,
                                      std::span<const Reference> references = {});

}  // namespace moldau::serde
