// Recognizes librdkafka, also behind its bindings.
#include "server/client_software.h"

#include <string_view>

#include "wire/api_versions_request.h"

namespace moldau::broker {

bool drops_unlisted_brokers(wire::Reader& body, std::int16_t version) {
  wire::ApiVersionsRequest request;
  if (!decode(request, version, body)) return false;
  const std::string_view name = request.client_software_name;
  const std::string_view told = request.client_software_version;
  // Bindings tell versions of their own, so they all count.
  if (name != "librdkafka") return name.starts_with("confluent-kafka") || told.contains("rdkafka");
  const bool before_2_10 = told.starts_with("2.") && told.find('.', 2) == 3;
  return !told.starts_with("1.") && !before_2_10;
}

}  // namespace moldau::broker
