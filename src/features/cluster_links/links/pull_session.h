// PullSession is a link's side of an incremental fetch session (KIP-227) with one leader of its
// source. It shortens full requests to what has changed, and knows what it means when a response
// leaves a partition out. A source may refuse a session; then every request stays full. Pure; one
// owner.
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
  // A partition as the version of the last request names it: by its topic's id or by its name.
  using Place = std::tuple<base::TopicId, base::TopicName, base::PartitionIndex>;
  [[nodiscard]] Place place_of(const base::TopicId& id, const base::TopicName& name,
                               base::PartitionIndex partition) const;

  // `request` names every partition that is wanted. take() or lose() follows.
  void shorten(wire::FetchRequest& request, std::int16_t version);
  // False when the source has lost the session: the next request is full, and may go at once.
  [[nodiscard]] bool take(const wire::FetchResponse& response);
  // No response has come.
  void lose();

  // What the source says of a partition by leaving it out of the last response: that it stands as
  // it was last told, without records. Nothing when that response says nothing about it.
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
    std::optional<Marks> told;    // nothing after an error
    std::uint64_t wanted_in = 0;  // the number of the last request that wanted it
  };

  void forget_unwanted(wire::FetchRequest& request);

  std::map<Place, Entry> entries_;
  std::int32_t id_ = 0;
  std::int32_t epoch_ = 0;  // of the next request; 0: it is full
  std::int16_t version_ = 0;
  std::uint64_t requests_ = 0;
  bool tells_by_silence_ = false;  // of the last response
};

}  // namespace moldau::links
