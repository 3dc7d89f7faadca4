// PullSession is a link's side of an incremental fetch session (KIP-227) with one leader in the
// source cluster. It reduces full requests to the partitions that have changed, and interprets the
// partitions that a response omits. If the source refuses a session, every request stays full. The
// class does no I/O and has a single owner.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <tuple>

#include "base/ids.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"

namespace moldau::links {

class PullSession {
 public:
  // Identifies a partition as the version of the last request does: by topic id or by topic name.
  // The other of the two is empty.
  using Place = std::tuple<base::TopicId, base::TopicName, base::PartitionIndex>;
  [[nodiscard]] Place place_of(const base::TopicId& id, const base::TopicName& name,
                               base::PartitionIndex partition) const;

  // Turns `request`, which must name every wanted partition, into the session's next request. The
  // caller must then call take() or lose().
  void shorten(wire::FetchRequest& request, std::int16_t version);
  // Updates the session from a response. Returns false if the source has lost the session; the next
  // request is then full, and may be sent at once.
  [[nodiscard]] bool take(const wire::FetchResponse& response);
  // Resets the session after a request got no response, so that the next request is full.
  void lose();

  // Returns the data that the last response implies for a partition that it omits: the offsets that
  // the source last reported, and no records. Returns std::nullopt if the omission implies nothing.
  [[nodiscard]] std::optional<wire::FetchResponse::PartitionData> unchanged(
      const Place& place) const;

 private:
  struct Marks {
    base::Offset high_watermark;
    base::Offset last_stable_offset;
    base::Offset log_start_offset;
  };
  struct Entry {
    wire::FetchRequest::FetchPartition asked;
    // The offsets that the source last reported; std::nullopt before the first report and after an
    // error.
    std::optional<Marks> told;
    // The number of the last request that wanted this partition.
    std::uint64_t wanted_in = 0;
  };

  void forget_unwanted(wire::FetchRequest& request);

  std::map<Place, Entry> entries_;
  std::int32_t id_ = 0;
  // The session epoch of the next request; 0 makes it a full request.
  std::int32_t epoch_ = 0;
  std::int16_t version_ = 0;
  std::uint64_t requests_ = 0;
  // True if the partitions that the last response omits are known to be unchanged.
  bool tells_by_silence_ = false;
};

}  // namespace moldau::links
