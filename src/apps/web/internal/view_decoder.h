// Decodes the records of one view with the cluster's registry, as the view's caller. Schemas are
// fetched on loop 0. Records are decoded off the loop, while the view waits.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>

#include "schema_client/cluster_registry.h"
#include "schema_client/decoder.h"
#include "web/internal/shown_record.h"

namespace moldau::web {

// A registry without a leader holds a page of records up for so long.
inline constexpr base::Duration kSchemaPatience = std::chrono::seconds(2);
// Each binary key that begins with a zero byte names another schema.
inline constexpr std::size_t kViewSchemaFetchesMax = 128;
inline constexpr std::size_t kViewSchemaBytesMax = std::size_t{8} << 20;

class ViewDecoder {
 public:
  explicit ViewDecoder(client::Cluster& cluster);

  // A stream then takes a new one, which asks again for what this one could not get.
  [[nodiscard]] bool is_old() const;
  [[nodiscard]] std::optional<Decoding> decode(base::Bytes bytes,
                                               std::optional<base::Bytes> header);
  rt::Task<> fetch(serde::SchemaName name);
  // Why its records so far may have met the wrong schema or message; else empty.
  rt::Task<std::string> doubt_about(std::string topic);

 private:
  schema_client::ClusterRegistry registry_;
  schema_client::Decoder decoder_;
  base::Instant made_;
  std::size_t fetches_ = 0;
  bool found_an_id_ = false;
  std::optional<std::string> doubt_;
  std::string record_doubt_;
};

}  // namespace moldau::web
