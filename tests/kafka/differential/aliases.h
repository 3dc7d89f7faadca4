// What one broker calls the things that each broker names by itself: topic and directory ids,
// producer and member ids, fetch sessions, ports, folders, the current time. Both brokers' names
// for one thing become the same alias, by the order in which they appear, so that answers can be
// compared and what an answer named can be asked for again on both sides. One loop.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "base/uuid.h"

namespace moldau::differential {

// The place of every broker (its controller listens on the next port), and the time of whatever it
// stamped just now.
inline constexpr std::int32_t kAliasPort = 9092;
inline constexpr std::string_view kAliasFolder = "/data";
inline constexpr base::Timestamp kNow{1};

class Aliases {
 public:
  Aliases(std::int32_t port, std::string folder) : port_(port), folder_(std::move(folder)) {}

  [[nodiscard]] base::Uuid alias(base::Uuid id);
  [[nodiscard]] base::Uuid actual(base::Uuid alias) const;
  // Ids inside text too: "consumer-1-6dc1...".
  [[nodiscard]] std::string alias(std::string text);
  [[nodiscard]] std::string actual(std::string text) const;
  // Apache Kafka counts from 0, and its ids are their own aliases.
  [[nodiscard]] base::ProducerId alias(base::ProducerId id);
  [[nodiscard]] base::ProducerId actual(base::ProducerId alias) const;
  // The producer ids of batches. A wrong checksum stays wrong.
  [[nodiscard]] base::ByteChain alias(const base::ByteChain& batches);
  [[nodiscard]] base::ByteChain actual(const base::ByteChain& batches) const;
  [[nodiscard]] std::int32_t alias_session(std::int32_t id);
  [[nodiscard]] std::int32_t actual_session(std::int32_t alias) const;
  [[nodiscard]] std::int32_t alias_port(std::int32_t port) const {
    return port == port_ || port == port_ + 1 ? kAliasPort + port - port_ : port;
  }

 private:
  std::int32_t port_;
  std::string folder_;
  std::vector<base::Uuid> ids_;  // by alias
  std::map<base::Uuid, std::size_t> numbers_;
  std::vector<std::int32_t> sessions_;
  std::vector<std::int64_t> producer_blocks_;
};

}  // namespace moldau::differential
