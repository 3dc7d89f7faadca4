// Recognizes librdkafka, also behind its bindings.
#include "server/client_software.h"

#include <charconv>

#include "wire/api_versions_request.h"

namespace moldau::broker {
namespace {

// "v1.46.3" gives {1, 46}; what has no such form gives {0, 0}.
std::pair<int, int> major_and_minor(std::string_view text) {
  if (text.starts_with('v')) text.remove_prefix(1);
  std::pair<int, int> numbers;
  const char* end = text.data() + text.size();
  const auto major = std::from_chars(text.data(), end, numbers.first);
  if (major.ec != std::errc() || major.ptr == end || *major.ptr != '.') return {};
  if (std::from_chars(major.ptr + 1, end, numbers.second).ec != std::errc()) return {};
  return numbers;
}

}  // namespace

ClientSoftware client_software(std::string_view name, std::string_view version) {
  // confluent-kafka-python tells the version of its librdkafka too: "2.12.0-rdkafka-2.12.1".
  constexpr std::string_view kLibrary = "-rdkafka-";
  const std::size_t at = version.find(kLibrary);
  if (at == std::string_view::npos) return {.name = name, .release = major_and_minor(version)};
  return {.name = "librdkafka", .release = major_and_minor(version.substr(at + kLibrary.size()))};
}

bool drops_unlisted_brokers(wire::Reader& body, std::int16_t version) {
  wire::ApiVersionsRequest request;
  if (!decode(request, version, body)) return false;
  const ClientSoftware told =
      client_software(request.client_software_name, request.client_software_version);
  // Other bindings tell only versions of their own, so they all count.
  if (told.name != "librdkafka") return told.name.starts_with("confluent-kafka");
  return told.release >= std::pair(2, 10);
}

}  // namespace moldau::broker
