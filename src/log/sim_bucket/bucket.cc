#include "sim_bucket/bucket.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/result.h"
#include "rt/sleep.h"

namespace moldau::sim {

class Bucket::Client final : public objects::Store {
 public:
  template <class T>
  using Result = objects::Result<T>;
  using Kind = objects::Error::Kind;
  using Limit = objects::Limit;

  Client(Bucket& bucket, rt::Loop& loop) : bucket_(&bucket), loop_(&loop) {}

  [[nodiscard]] const std::string& url() const override { return url_; }

  rt::Task<Result<void>> put(std::string key, objects::Source* source, Limit limit) override {
    base::ByteBuffer all;
    // Several pieces with time between them, as a large object has.
    const std::uint64_t piece_max = std::min(source->size() / 3 + 1, objects::kPieceBytes);
    while (all.size() < source->size()) {
      const std::size_t length = std::min(piece_max, source->size() - all.size());
      const auto piece = co_await source->read(all.size(), length);
      if (!piece) co_return std::unexpected(objects::Error{Kind::kSource, piece.error()});
      if (piece->size() != length) co_return failed(Kind::kSource, key);
      all.append(piece->span());
      if (!co_await travel(limit)) co_return failed(Kind::kStopped, key);
    }
    Change change = [bucket = bucket_, key, stored = stored_of(all.freeze())]() -> Result<void> {
      bucket->objects_[key] = stored;
      return {};
    };
    co_return co_await write(BucketCall::kPut, std::move(key), std::move(change), limit);
  }

  rt::Task<Result<objects::Version>> put_if(std::string key, base::SharedBytes bytes,
                                            std::optional<objects::Version> expected,
                                            Limit limit) override {
    const Stored stored = stored_of(std::move(bytes));
    Change change = [bucket = bucket_, key, stored, expected]() -> Result<void> {
      const auto found = bucket->objects_.find(key);
      const bool holds = found == bucket->objects_.end() ? !expected || bucket->if_match_creates
                                                         : expected == found->second.version;
      if (!holds) return failed(Kind::kConditionFailed, key);
      bucket->objects_[key] = stored;
      return {};
    };
    CO_TRY(co_await write(BucketCall::kPutIf, std::move(key), std::move(change), limit));
    co_return stored.version;
  }

  rt::Task<Result<void>> copy(std::string from, std::string to, Limit limit) override {
    Change change = [bucket = bucket_, from, to, now = loop_->wall_now()]() -> Result<void> {
      const auto found = bucket->objects_.find(from);
      if (found == bucket->objects_.end()) return failed(Kind::kAbsent, from);
      bucket->objects_[to] = {found->second.bytes, found->second.version, now};
      return {};
    };
    co_return co_await write(BucketCall::kCopy, std::move(to), std::move(change), limit);
  }

  rt::Task<Result<void>> remove(std::string key, Limit limit) override {
    Change change = [bucket = bucket_, key]() -> Result<void> {
      bucket->objects_.erase(key);
      return {};
    };
    co_return co_await write(BucketCall::kRemove, std::move(key), std::move(change), limit);
  }

  rt::Task<Result<objects::Object>> get(std::string key, Limit limit) override {
    CO_TRY(co_await arrive(BucketCall::kGet, key, limit));
    Stored stored = CO_TRY(co_await fetch(std::move(key), limit));
    co_return objects::Object{std::move(stored.bytes), std::move(stored.version)};
  }

  rt::Task<Result<base::SharedBytes>> get_range(std::string key, std::uint64_t position,
                                                std::size_t length, Limit limit) override {
    ASSERT(length > 0 && length <= objects::kWholeBytesMax);
    const BucketFault fault = CO_TRY(co_await arrive(BucketCall::kGetRange, key, limit));
    if (fault == BucketFault::kAbsent) co_return failed(Kind::kAbsent, key);
    const base::SharedBytes all = CO_TRY(co_await fetch(std::move(key), limit)).bytes;
    const std::size_t first = std::min(position, all.size());
    base::ByteBuffer part;
    part.append(all.span().subspan(first, std::min(length, all.size() - first)));
    if (fault == BucketFault::kGarbled && part.size() > 0) {
      part.mutable_span()[bucket_->rng_.below(part.size())] ^= std::byte{4};
      loop_->mark("bucket garbled a range");
    }
    co_return part.freeze();
  }

  rt::Task<Result<std::uint64_t>> size(std::string key, Limit limit) override {
    const objects::Object object = CO_TRY(co_await get(std::move(key), limit));
    co_return object.bytes.size();
  }

  rt::Task<Result<objects::Page>> list(objects::ListRequest request, Limit limit) override {
    ASSERT(request.prefix.empty() || request.prefix.ends_with('/'));
    CO_TRY(co_await arrive(BucketCall::kList, request.prefix, limit));
    objects::Page page;
    std::string last = request.from;
    const Objects& all = bucket_->objects_;
    for (auto at = all.lower_bound(std::max(request.prefix, last));
         at != all.end() && at->first.starts_with(request.prefix); ++at) {
      const auto& [key, stored] = *at;
      const std::size_t slash = key.find('/', request.prefix.size());
      const bool folder = request.shallow && slash != std::string::npos;
      const std::string name = folder ? key.substr(0, slash + 1) : key;
      if (name <= last) continue;
      if (page.entries.size() + page.folders.size() == bucket_->page_entries) {
        page.next = last;
        break;
      }
      last = name;
      if (folder) page.folders.push_back(name);
      if (!folder) page.entries.push_back({key, stored.bytes.size(), stored.modified});
    }
    if (!co_await travel(limit)) co_return failed(Kind::kStopped, request.prefix);
    co_return page;
  }

  // A put that did not end leaves nothing here.
  rt::Task<Result<std::size_t>> sweep(std::string prefix, base::Duration, Limit limit) override {
    CO_TRY(co_await arrive(BucketCall::kList, std::move(prefix), limit));
    co_return 0;
  }

 private:
  using Change = std::function<Result<void>()>;

  static std::unexpected<objects::Error> failed(Kind kind, const std::string& key) {
    return std::unexpected(objects::Error{kind, "the simulated store fails for " + key +
                                                    " with error " +
                                                    std::to_string(static_cast<int>(kind))});
  }

  // Equal content has an equal version, as in S3.
  [[nodiscard]] Stored stored_of(base::SharedBytes bytes) const {
    base::Fnv64 hash;
    hash.add(bytes.span());
    return {std::move(bytes), {std::to_string(hash.value())}, loop_->wall_now()};
  }

  [[nodiscard]] base::Duration up_to(base::Duration most) const {
    return base::Duration(bucket_->rng_.between(0, most.count()));
  }
  [[nodiscard]] rt::Sleep travel(const Limit& limit) const {
    return rt::sleep_for(*loop_, up_to(bucket_->latency_max), limit.token);
  }

  // Yields the fault that is left for the call to act out.
  rt::Task<Result<BucketFault>> arrive(BucketCall call, std::string key, Limit limit) {
    const BucketFault fault =
        bucket_->choose_fault ? bucket_->choose_fault(*loop_, call, key) : BucketFault::kNone;
    const bool writes = call <= BucketCall::kRemove;
    if (fault == BucketFault::kStall || fault == BucketFault::kSlow) {
      const bool stalls = fault == BucketFault::kStall;
      co_await rt::sleep_for(*loop_, stalls ? limit.timeout : up_to(limit.timeout / 4),
                             limit.token);
    }
    if (!co_await travel(limit)) co_return failed(Kind::kStopped, key);
    if (fault == BucketFault::kStall && writes) co_return failed(Kind::kUnknown, key);
    if (fault == BucketFault::kStall || fault == BucketFault::kFail) {
      co_return failed(Kind::kUnavailable, key);
    }
    if (fault == BucketFault::kRefuse) co_return failed(Kind::kRefused, key);
    if (fault == BucketFault::kFull && call < BucketCall::kRemove) {
      co_return failed(Kind::kFull, key);
    }
    co_return fault;
  }

  rt::Task<Result<Stored>> fetch(std::string key, Limit limit) {
    const auto found = bucket_->objects_.find(key);
    Result<Stored> result = failed(Kind::kAbsent, key);
    if (found != bucket_->objects_.end()) result = found->second;
    if (!co_await travel(limit)) co_return failed(Kind::kStopped, key);
    co_return result;
  }

  rt::Task<Result<void>> write(BucketCall call, std::string key, Change change, Limit limit) {
    const BucketFault fault = CO_TRY(co_await arrive(call, key, limit));
    const Change apply = [bucket = bucket_, key, change = std::move(change)] {
      Result<void> result = change();
      if (result && bucket->changed) bucket->changed(key);
      return result;
    };
    if (fault == BucketFault::kLate) {
      const std::uint64_t number = bucket_->next_late_write_++;
      bucket_->late_writes_[number] = [apply] { std::ignore = apply(); };
      loop_->mark("bucket applies a write late");
      bucket_->world_->after(up_to(bucket_->late_max),
                             [bucket = bucket_, number] { bucket->apply_late_write(number); });
      co_return failed(Kind::kUnknown, key);
    }
    const Result<void> result = apply();
    if (fault == BucketFault::kLost) loop_->mark("bucket lost a response");
    const bool came_back = co_await travel(limit);
    if (!came_back || fault == BucketFault::kLost) co_return failed(Kind::kUnknown, key);
    co_return result;
  }

  Bucket* bucket_;
  rt::Loop* loop_;
  std::string url_ = "s3://simulated";
};

void Bucket::apply_late_write(std::uint64_t number) {
  if (const auto write = late_writes_.extract(number)) write.mapped()();
}

void Bucket::apply_late_writes() {
  while (!late_writes_.empty()) apply_late_write(late_writes_.begin()->first);
}

std::unique_ptr<objects::Store> Bucket::open(rt::Loop& loop) {
  return std::make_unique<Client>(*this, loop);
}

}  // namespace moldau::sim
