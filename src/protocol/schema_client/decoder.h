// Turns keys and values that name a schema into plain JSON. It keeps the schemas that it has
// fetched, and for a while which ones it could not get; both are bounded. One loop.
//
// Whoever can wait for each record calls decode(). Whoever cannot fetches what is missing() for a
// batch of records, and then calls decode_known() for each.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "schema_client/registry.h"
#include "serde/framing.h"
#include "serde/schema.h"

namespace moldau::schema_client {

class LatestVersions;

// A key or a value.
struct Encoded {
  base::Bytes bytes;
  // The value of the record's last header called serde::kKeySchemaHeader or kValueSchemaHeader.
  std::optional<base::Bytes> header;
};

// The schema that it names, for all that can be told without a registry. Small binary numbers begin
// with zero bytes too, and name none.
[[nodiscard]] std::optional<serde::SchemaName> schema_named_by(const Encoded& encoded);
// Whether it has the size of a Java long, which begins with a zero byte below 2^56, and no header.
// Such bytes count as not framed unless the registry has their schema and they fit it.
[[nodiscard]] bool may_be_number(const Encoded& encoded);

struct DecoderLimits {
  std::size_t cache_bytes_max = std::size_t{64} << 20;  // the newest schema stays in any case
  std::size_t failures_max = 4096;
};

struct Decoded {
  serde::SchemaName schema;
  serde::Format format = serde::Format::kAvro;
  const serde::Schema* writer = nullptr;   // valid until the next fetch
  std::optional<serde::Error> doubt = {};  // to warn of; after read_by() the reading has it
};

// The full name of a Protobuf message that is not the first of its schema. Else it is empty.
[[nodiscard]] std::string later_message_of(const Encoded& encoded, const serde::Schema& schema);

class Decoder {
 public:
  explicit Decoder(Registry& registry, DecoderLimits limits = {})
      : registry_(&registry), limits_(limits) {}

  // Before the first record: read each by the latest version of its subject. It outlives this.
  void read_by(LatestVersions& versions) { versions_ = &versions; }

  // Appends JSON on one line. After an error `out` is as it was.
  rt::Task<Result<Decoded>> decode(Encoded encoded, std::string* out);

  // What has to be fetched before decode_known() can tell.
  [[nodiscard]] std::optional<serde::SchemaName> missing(const Encoded& encoded);
  // Its error is also what decode_known() then returns, so a caller may ignore it.
  rt::Task<Result<serde::SchemaPtr>> fetch(serde::SchemaName name);
  // As decode(), but fails with kNotFetched where that would wait: for a schema that was never
  // fetched, or that later ones have pushed out of the cache.
  [[nodiscard]] Result<Decoded> decode_known(const Encoded& encoded, std::string& out);

  [[nodiscard]] std::size_t cache_bytes() const { return cache_bytes_; }

 private:
  struct Known {
    serde::SchemaPtr schema;
    std::size_t bytes = 0;
    std::uint64_t used = 0;
    serde::SchemaPtr latest;  // both only after read_by()
    serde::Reader reader;
  };
  struct Failure {
    Error error;
    base::Instant until;
  };
  // Keys that are random numbers name another id each, and would cost a call each.
  struct UnknownIds {
    std::size_t count = 0;
    std::int32_t lowest = std::numeric_limits<std::int32_t>::max();
    base::Instant until;
  };

  [[nodiscard]] bool taken_for_number(const Encoded& encoded, const serde::SchemaName& name) const;
  rt::Task<Result<Known>> load(serde::SchemaName name);
  void keep(const serde::SchemaName& name, Known known);
  void keep_failure(const serde::SchemaName& name, const Error& error);

  Registry* registry_;
  DecoderLimits limits_;
  LatestVersions* versions_ = nullptr;
  std::map<serde::SchemaName, Known> known_;
  std::size_t cache_bytes_ = 0;
  std::uint64_t uses_ = 0;
  std::map<serde::SchemaName, Failure> failures_;
  std::optional<Failure> outage_;  // holds for every schema that is not known
  UnknownIds unknown_ids_;
  std::string scratch_;
};

}  // namespace moldau::schema_client
