// RemoteView reads a partition's records from the store, using the newest manifest that it has
// seen. It tries each request against the download cache, and again after each download. It reloads
// the manifest when that ends too early, or names an object that is gone. One loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/remote_part.h"
#include "tiering/downloads.h"
#include "tiering/tier.h"

namespace moldau::tiering {

class RemoteView final : public storage::RemotePart,
                         public Downloader,
                         public std::enable_shared_from_this<RemoteView> {
 public:
  // Until close(), `arrived` is called after each download that a read has requested. The log must
  // live until close().
  RemoteView(Tier& tier, base::TopicIdPartition id, const storage::Log& log,
             std::function<void()> arrived);

  // Makes reads use this manifest, unless the view already has a newer one.
  void publish(std::shared_ptr<const tier::Manifest> manifest);
  void forget() { manifest_.reset(); }
  // Makes all further reads fail.
  void close();
  // Returns the error of the last read if that read failed recently, and otherwise an empty string.
  [[nodiscard]] std::string last_error() const;

  rt::Task<storage::Result<storage::ReadResult>> read(storage::ReadRequest request,
                                                      base::Offset local_start,
                                                      bool committed) override;
  rt::Task<storage::Result<std::vector<logstate::AbortedTxn>>> aborted(
      storage::OffsetRange range) override;
  rt::Task<storage::Result<std::optional<storage::TimedRange>>> first_at(
      storage::OffsetRange range, base::Timestamp time) override;
  rt::Task<storage::Result<std::optional<storage::TimedRange>>> latest(
      storage::OffsetRange range) override;
  rt::Task<std::optional<base::Offset>> lost_upto(storage::OffsetRange range,
                                                  rt::StopToken token) override;

  [[nodiscard]] const base::TopicIdPartition& id() const override { return id_; }
  [[nodiscard]] Archive archive(rt::StopToken token) const override;
  void download_ended() override;

 private:
  // The result of one attempt. An empty error means that the attempt waits for a download.
  template <class T>
  using Step = std::expected<T, std::string>;
  using SegmentRef = std::shared_ptr<const tier::Segment>;

  // Calls `attempt` until it needs no download. The template's only users are in remote_view.cc.
  template <class T>
  rt::Task<storage::Result<T>> complete(std::function<Step<T>()> attempt, base::Duration timeout);
  [[nodiscard]] std::unexpected<storage::Error> failed(std::string why);
  // Returns `why` as an error, and remembers that this error means missing data: the store has
  // responded, but lacks what the read needs.
  [[nodiscard]] std::unexpected<std::string> lacking(std::string why);
  [[nodiscard]] std::unexpected<storage::Error> failed_fetch(base::Offset from, std::string why);

  [[nodiscard]] Step<void> cover(storage::OffsetRange range);
  [[nodiscard]] std::unexpected<std::string> reload(std::string or_fail);
  static rt::Task<> load(std::shared_ptr<RemoteView> view, rt::StopToken token);
  [[nodiscard]] Step<Download*> arrived(Download* download);
  // Returns the first segment that ends above the offset, or null if there is none.
  [[nodiscard]] Step<SegmentRef> segment_at(base::Offset offset, bool ahead = false);

  [[nodiscard]] Step<storage::ReadResult> try_read(storage::ReadRequest request,
                                                   base::Offset local_start, bool committed);
  void read_ahead(SegmentRef segment, std::size_t chunk, base::Offset upto, std::size_t window,
                  bool committed);
  [[nodiscard]] Step<void> add_aborted(const tier::Segment& segment, storage::OffsetRange range,
                                       std::vector<logstate::AbortedTxn>& aborted);
  void add_late_aborts(storage::OffsetRange range,
                       std::vector<logstate::AbortedTxn>& aborted) const;
  // Finds the first chunk in the range whose largest timestamp is at least `time`. It raises
  // range.from past the chunks that it skips.
  [[nodiscard]] Step<std::optional<storage::TimedRange>> find_chunk(storage::OffsetRange& range,
                                                                    base::Timestamp time);
  [[nodiscard]] Step<std::optional<storage::TimedRange>> with_chunk(
      Step<std::optional<storage::TimedRange>> found);

  Tier* tier_;
  base::TopicIdPartition id_;
  const storage::Log* log_;
  std::function<void()> arrived_;
  std::shared_ptr<const tier::Manifest> manifest_;
  bool closed_ = false;
  bool loading_ = false;
  // When the last load of the manifest ended.
  std::optional<base::Instant> loaded_at_;
  std::string load_error_;
  std::string last_error_;
  base::Instant last_error_at_;
  std::string last_lack_;
  // For each fetch offset whose records the store lacks, the time of the first fetch that failed
  // there.
  std::map<base::Offset, base::Instant> lacked_since_;
  rt::Signal changed_;
};

}  // namespace moldau::tiering
