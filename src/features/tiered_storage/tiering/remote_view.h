// RemoteView reads a partition's records from the store, by the newest manifest that it has seen.
// Each question is tried with what the cache has, and again after each download. It loads the
// manifest anew when that ends too early, or names an object that is gone. One loop.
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
  // `arrived` is called after each download that a read has asked for, until close(). The log must
  // live until then.
  RemoteView(Tier& tier, base::TopicIdPartition id, const storage::Log& log,
             std::function<void()> arrived);

  // It keeps the one that it has, if that is newer.
  void publish(std::shared_ptr<const tier::Manifest> manifest);
  void forget() { manifest_.reset(); }
  // Reads fail from now on.
  void close();
  // Of the last read, if that failed a short while ago.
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
  // The error is empty while a download is awaited.
  template <class T>
  using Step = std::expected<T, std::string>;
  using SegmentRef = std::shared_ptr<const tier::Segment>;

  // Calls `attempt` until it needs no download. The template's only users are in remote_view.cc.
  template <class T>
  rt::Task<storage::Result<T>> complete(std::function<Step<T>()> attempt, base::Duration timeout);
  [[nodiscard]] std::unexpected<storage::Error> failed(std::string why);
  // The store has responded, and does not have what is needed.
  [[nodiscard]] std::unexpected<std::string> lacking(std::string why);
  [[nodiscard]] std::unexpected<storage::Error> failed_fetch(base::Offset from, std::string why);

  [[nodiscard]] Step<void> cover(storage::OffsetRange range);
  [[nodiscard]] std::unexpected<std::string> reload(std::string or_fail);
  static rt::Task<> load(std::shared_ptr<RemoteView> view, rt::StopToken token);
  [[nodiscard]] Step<Download*> arrived(Download* download);
  // The first that ends above the offset; null when there is none.
  [[nodiscard]] Step<SegmentRef> segment_at(base::Offset offset, bool ahead = false);

  [[nodiscard]] Step<storage::ReadResult> try_read(storage::ReadRequest request,
                                                   base::Offset local_start, bool committed);
  void read_ahead(SegmentRef segment, std::size_t chunk, base::Offset upto, std::size_t window,
                  bool committed);
  [[nodiscard]] Step<void> add_aborted(const tier::Segment& segment, storage::OffsetRange range,
                                       std::vector<logstate::AbortedTxn>& aborted);
  void add_late_aborts(storage::OffsetRange range,
                       std::vector<logstate::AbortedTxn>& aborted) const;
  // Raises range.from as it passes chunks.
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
  std::optional<base::Instant> loaded_at_;  // when the last load ended
  std::string load_error_;
  std::string last_error_;
  base::Instant last_error_at_;
  std::string last_lack_;
  std::map<base::Offset, base::Instant> lacked_since_;  // by the offset of a fetch
  rt::Signal changed_;
};

}  // namespace moldau::tiering
