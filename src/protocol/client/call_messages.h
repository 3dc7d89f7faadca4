// CallMessages points at a request and at the place for its response, without their types.
// Connecting, sending and retrying are then compiled once, not once for each API. Any loop.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>

#include "wire/api_key.h"
#include "wire/reader.h"
#include "wire/writer.h"

namespace moldau::client {

class CallMessages {
 public:
  // Both messages must outlive the call.
  template <class Request, class Response>
  CallMessages(const Request* request, Response* response)
      : key_(Request::kApiKey),
        version_min_(Request::kMinVersion),
        request_(request),
        response_(response),
        encode_(&encode_as<Request>),
        decode_(&decode_as<Response>) {}

  [[nodiscard]] wire::ApiKey key() const { return key_; }
  [[nodiscard]] std::int16_t version_min() const { return version_min_; }

  void encode_request(std::int16_t version, wire::Writer& out) const {
    encode_(request_, version, out);
  }
  [[nodiscard]] std::expected<void, wire::WireError> decode_response(std::int16_t version,
                                                                     wire::Reader& in) const {
    return decode_(response_, version, in);
  }

 private:
  template <class Request>
  static void encode_as(const void* request, std::int16_t version, wire::Writer& out) {
    encode(*static_cast<const Request*>(request), version, out);
  }
  template <class Response>
  static std::expected<void, wire::WireError> decode_as(void* place, std::int16_t version,
                                                        wire::Reader& in) {
    // An earlier attempt may have left a part of its response.
    auto* response = static_cast<Response*>(place);
    std::destroy_at(response);
    return decode(*std::construct_at(response), version, in);
  }

  wire::ApiKey key_;
  std::int16_t version_min_;
  const void* request_;
  void* response_;
  void (*encode_)(const void*, std::int16_t, wire::Writer&);
  std::expected<void, wire::WireError> (*decode_)(void*, std::int16_t, wire::Reader&);
};

}  // namespace moldau::client
