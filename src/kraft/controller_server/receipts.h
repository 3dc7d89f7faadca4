// The forwarded requests that were decided lately. A broker repeats a request when it got no
// response, and a second DeleteTopics could hit a topic that was created in between. So a decision
// ends with a receipt: a NoOpRecord with the request's id and its response. Every controller reads
// it, and gives that response to a repeated or delayed attempt. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>

#include "metadata/record.h"
#include "wire/membership_tags.h"
#include "wire/reader.h"
#include "wire/writer.h"

namespace moldau::broker {

inline constexpr std::size_t kReceiptsMax = 16'384;
inline constexpr std::size_t kReceiptBytesMax = 4 << 20;           // of all responses
inline constexpr std::size_t kReceiptResponseBytesMax = 16 << 10;  // a larger one is left out

class Receipts {
 public:
  template <class Response>
  [[nodiscard]] static metadata::Record record(const base::Uuid& id, const Response& response,
                                               std::int16_t version) {
    // A token's secret must not reach the log.
    if constexpr (!requires { response.hmac; }) {
      wire::Writer out;
      encode(response, version, out);
      const auto bytes = out.finish();
      if (bytes && bytes->size() <= kReceiptResponseBytesMax) return record(id, bytes->flatten());
    }
    return record(id, {});
  }

  template <class Response>
  [[nodiscard]] std::optional<Response> response(const base::Uuid& id, std::int16_t version) const {
    const auto found = responses_.find(id);
    if (found == responses_.end() || found->second.empty()) return std::nullopt;
    wire::Reader in(found->second);
    Response stored;
    if (!decode(stored, version, in)) return std::nullopt;
    return stored;
  }

  // Also true when the receipt of an earlier attempt could have been forgotten.
  [[nodiscard]] bool may_be_decided(const wire::ForwardId& attempt) const;

  void replay(std::span<const metadata::Record> batch, base::Offset last_offset);
  // Offsets do not fall from call to call.
  void add(const base::Uuid& id, base::Offset offset, base::SharedBytes response = {});
  // The records above this offset may never commit.
  void roll_back_to(base::Offset last_offset);
  // A snapshot holds no receipts.
  void skip_to(base::Offset last_offset) { forgotten_to_ = last_offset; }

 private:
  struct Entry {
    base::Uuid id;
    base::Offset offset;
  };
  [[nodiscard]] static metadata::Record record(const base::Uuid& id,
                                               const base::SharedBytes& response);
  void erase(const base::Uuid& id);

  std::deque<Entry> order_;
  std::map<base::Uuid, base::SharedBytes> responses_;
  std::size_t bytes_ = 0;
  base::Offset forgotten_to_ = base::kNoOffset;
};

}  // namespace moldau::broker
