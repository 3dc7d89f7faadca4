// How a broker finds the schema that a record names: in the node's cache, or by asking the leader
// of _schemas. A node has one SchemaLookup, which its loops share.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "base/time.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "serde/framing.h"
#include "serde/schema.h"

namespace moldau::broker {

// Immutable, so any thread may use it.
struct KnownSchema {
  serde::Result<serde::SchemaPtr> schema;  // An inherited _schemas can hold one that is invalid.
  // Sorted: those with a version of this schema that is not deleted. A subject may have been added
  // since, so call fetch() before you refuse a record for its subject.
  std::vector<std::string> subjects;
};

using KnownSchemaPtr = std::shared_ptr<const KnownSchema>;

class SchemaLookup {
 public:
  SchemaLookup() = default;
  SchemaLookup(const SchemaLookup&) = delete;
  SchemaLookup& operator=(const SchemaLookup&) = delete;
  virtual ~SchemaLookup() = default;

  // On any thread. Null if the schema is not cached, or if the leader has not confirmed it for some
  // seconds. `now` is a loop's now(). Loops share the cache, so keep the result for a batch.
  [[nodiscard]] virtual KnownSchemaPtr cached(const serde::SchemaName& name, base::Instant now) = 0;

  // Asks the leader, and fills the cache. Call it on `loop`, which may be any of the node's. Null
  // if the registry has no such schema. The error says in a sentence why the leader has not told,
  // and the caller may retry later. It ends within seconds, and at once when the node stops.
  virtual rt::Task<std::expected<KnownSchemaPtr, std::string>> fetch(rt::Loop* loop,
                                                                     serde::SchemaName name) = 0;
};

}  // namespace moldau::broker
