// SchemaLookup finds the schema that a record names, in the node's cache or by asking the leader of
// _schemas. A node has one, which its loops share.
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

// A parsed schema with its subjects. It is immutable, so any thread may use it.
struct KnownSchema {
  // It is an error if the schema is invalid, which a _schemas topic from another registry can hold.
  serde::Result<serde::SchemaPtr> schema;
  // The sorted subjects that have an undeleted version with this schema. A subject may have been
  // added since, so call fetch() before you reject a record because of its subject.
  std::vector<std::string> subjects;
};

using KnownSchemaPtr = std::shared_ptr<const KnownSchema>;

class SchemaLookup {
 public:
  SchemaLookup() = default;
  SchemaLookup(const SchemaLookup&) = delete;
  SchemaLookup& operator=(const SchemaLookup&) = delete;
  virtual ~SchemaLookup() = default;

  // Returns the cached schema, on any thread. Returns null if it is not cached, or if the leader
  // has not confirmed it for some seconds. `now` is a loop's now(). All loops share the cache, so
  // keep the result for a whole batch.
  [[nodiscard]] virtual KnownSchemaPtr cached(const serde::SchemaName& name, base::Instant now) = 0;

  // Asks the leader for the schema, and caches it. Call it on `loop`, which may be any of the
  // node's. Returns null if the registry has no such schema. An error says why the leader did not
  // respond, and the caller may retry later. The call ends within seconds, and at once when the
  // node stops.
  virtual rt::Task<std::expected<KnownSchemaPtr, std::string>> fetch(rt::Loop* loop,
                                                                     serde::SchemaName name) = 0;
};

}  // namespace moldau::broker
