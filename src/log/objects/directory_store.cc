// An object is written under a temporary name, synced and renamed. Our own files begin with '.',
// which no name in a key does.
#include "objects/directory_store.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "base/backoff.h"
#include "base/number_text.h"
#include "base/result.h"
#include "objects/internal/arguments.h"
#include "rt/disk.h"
#include "rt/sleep.h"
#include "rt/work.h"
#include "security/digest.h"
#include "security/sasl_text.h"

namespace moldau::objects {
namespace {

using internal::failure;

constexpr std::string_view kTemporaryName = ".put-";  // then the time, '-' and a random number
constexpr std::size_t kDurableFoldersMax = 1024;

class FileSource final : public Source {
 public:
  FileSource(Store& store, std::string key, std::uint64_t size)
      : store_(&store), key_(std::move(key)), size_(size) {}
  [[nodiscard]] std::uint64_t size() const override { return size_; }
  rt::Task<std::expected<base::SharedBytes, std::string>> read(std::uint64_t position,
                                                               std::size_t length) override {
    auto bytes = co_await store_->get_range(key_, position, length, {});
    if (!bytes) co_return std::unexpected(bytes.error().message);
    co_return std::move(*bytes);
  }

 private:
  Store* store_;
  std::string key_;
  std::uint64_t size_;
};

Error disk_error(std::string_view doing, const std::string& path, const rt::IoError& error) {
  Error out{.kind = Error::Kind::kUnavailable,
            .message = "cannot " + std::string(doing) + " " + path + ": " + error.to_string()};
  if (error.code == rt::IoErrorCode::kNoSpace) out.kind = Error::Kind::kFull;
  if (error.code == rt::IoErrorCode::kPermission || error.code == rt::IoErrorCode::kReadOnly ||
      error.code == rt::IoErrorCode::kNotDirectory) {
    out.kind = Error::Kind::kRefused;
    out.message += "; give the node's user that directory, or set moldau.tier.url";
  }
  return out;
}

template <class T>
Result<T> written(const std::string& path, rt::IoResult<T> result) {
  if (!result) return std::unexpected(disk_error("write", path, result.error()));
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return std::move(*result);
  }
}

template <class T>
Result<T> was_read(const std::string& path, rt::IoResult<T> result) {
  if (result) return std::move(*result);
  if (result.error().code == rt::IoErrorCode::kNotFound) {
    return failure(Error::Kind::kAbsent, path + " does not exist");
  }
  return std::unexpected(disk_error("read", path, result.error()));
}

Result<void> go_on(const Limit& limit) {
  if (limit.token.stop_requested()) return failure(Error::Kind::kStopped, "the call was stopped");
  return {};
}

class DirectoryStore final : public Store {
 public:
  DirectoryStore(rt::Loop& loop, std::string root, std::uint64_t reserve_bytes)
      : loop_(&loop),
        root_(std::move(root)),
        url_("file://" + root_),
        reserve_bytes_(reserve_bytes) {}

  [[nodiscard]] const std::string& url() const override { return url_; }

  rt::Task<Result<void>> put(std::string key, Source* source, Limit limit) override {
    CO_TRY(internal::check_key(key));
    const std::string path = path_of(key);
    const std::string temporary = temporary_beside(path);
    auto done = co_await write_pieces(temporary, source, limit);
    if (done) done = co_await publish(temporary, path);
    if (!done) std::ignore = co_await disk().remove(temporary);
    co_return done;
  }

  rt::Task<Result<Version>> put_if(std::string key, base::SharedBytes bytes,
                                   std::optional<Version> expected, Limit limit) override {
    CO_TRY(internal::check_whole(key, bytes.size()));
    CO_TRY(go_on(limit));
    const std::string path = path_of(key);
    const std::string temporary = temporary_beside(path);
    auto done = co_await write_whole(temporary, bytes);
    if (done) done = co_await publish_if(temporary, path, std::move(expected), limit);
    if (done) co_return co_await version_of(std::move(bytes));
    std::ignore = co_await disk().remove(temporary);
    co_return std::unexpected(std::move(done.error()));
  }

  rt::Task<Result<void>> copy(std::string from, std::string to, Limit limit) override {
    CO_TRY(internal::check_key(to));
    const std::uint64_t bytes = CO_TRY(co_await size(from, limit));
    const std::string path = path_of(to);
    const std::string temporary = temporary_beside(path);
    CO_TRY(co_await make_folder(rt::parent_of(path)));
    if (!co_await disk().link(path_of(from), temporary)) {
      FileSource source(*this, std::move(from), bytes);
      co_return co_await put(std::move(to), &source, limit);
    }
    auto done = co_await publish(temporary, path);
    // A rename does nothing when both names are of one file, as in a repeated copy.
    std::ignore = co_await disk().remove(temporary);
    co_return done;
  }

  rt::Task<Result<void>> remove(std::string key, Limit limit) override {
    CO_TRY(internal::check_key(key));
    CO_TRY(go_on(limit));
    const std::string path = path_of(key);
    const auto removed = co_await disk().remove(path);
    if (removed) co_return co_await make_last(path);
    if (removed.error().code == rt::IoErrorCode::kNotFound) co_return {};
    co_return std::unexpected(disk_error("remove", path, removed.error()));
  }

  rt::Task<Result<Object>> get(std::string key, Limit limit) override {
    CO_TRY(internal::check_key(key));
    CO_TRY(go_on(limit));
    const std::string path = path_of(key);
    Object object = CO_TRY(co_await read_whole(path));
    // Its writer may not have synced the new name yet, and the caller may delete records because
    // of what it says.
    const auto synced = co_await disk().sync_directory(rt::parent_of(path));
    if (!synced && synced.error().code != rt::IoErrorCode::kReadOnly &&
        synced.error().code != rt::IoErrorCode::kInvalid) {
      co_return std::unexpected(disk_error("sync the folder of", path, synced.error()));
    }
    co_return object;
  }

  rt::Task<Result<base::SharedBytes>> get_range(std::string key, std::uint64_t position,
                                                std::size_t length, Limit limit) override {
    CO_TRY(internal::check_whole(key, length));
    CO_TRY(go_on(limit));
    const std::string path = path_of(key);
    rt::FileRef file = CO_TRY(was_read(path, co_await disk().open(path, rt::OpenMode::kRead)));
    co_return co_await read_part(std::move(file), position, length);
  }

  rt::Task<Result<std::uint64_t>> size(std::string key, Limit limit) override {
    CO_TRY(internal::check_key(key));
    CO_TRY(go_on(limit));
    const std::string path = path_of(key);
    const rt::FileInfo info = CO_TRY(was_read(path, co_await disk().info(path)));
    if (info.is_directory) co_return failure(Error::Kind::kAbsent, path + " is a folder");
    co_return info.size;
  }

  rt::Task<Result<Page>> list(ListRequest request, Limit limit) override {
    CO_TRY(internal::check_prefix(request.prefix));
    Page page;
    CO_TRY(co_await walk(request.prefix, &request, &page, limit));
    co_return page;
  }

  rt::Task<Result<std::size_t>> sweep(std::string prefix, base::Duration age,
                                      Limit limit) override {
    CO_TRY(internal::check_prefix(prefix));
    const auto age_ms = std::chrono::duration_cast<base::Milliseconds64>(age).count();
    std::size_t count = 0;
    const auto names = CO_TRY(co_await names_in(prefix, limit));
    for (const std::string& name : names) {
      if (name.ends_with('/')) {
        const std::string folder = prefix + name;
        if (internal::check_prefix(folder)) count += CO_TRY(co_await sweep(folder, age, limit));
      } else if (name.starts_with(kTemporaryName)) {
        const auto parts = security::split_at(name, '-');
        const auto began = base::parse_integer(parts[1]);
        if (!began || *began >= loop_->time_bounds().earliest.value() - age_ms) continue;
        if (co_await disk().remove(path_of(prefix + name))) ++count;
      }
    }
    co_return count;
  }

 private:
  [[nodiscard]] rt::Disk& disk() const { return loop_->disk(); }
  [[nodiscard]] std::string path_of(const std::string& key) const { return root_ + "/" + key; }

  [[nodiscard]] std::string temporary_beside(const std::string& path) const {
    std::array<std::byte, 8> random{};
    loop_->fill_random(random);
    return rt::parent_of(path) + "/" + std::string(kTemporaryName) +
           std::to_string(loop_->wall_now().value()) + "-" + base::to_hex(random);
  }

  // Another process may have made a folder, and died before it synced the name.
  rt::Task<Result<void>> make_folder(std::string folder) {
    if (durable_folders_.contains(folder)) co_return {};
    CO_TRY(written(folder, co_await disk().make_directories(folder)));
    for (std::string at = folder; at.size() > root_.size(); at = rt::parent_of(at)) {
      CO_TRY(written(at, co_await disk().sync_directory(rt::parent_of(at))));
    }
    for (std::string at = root_; !root_durable_ && at.size() > 1; at = rt::parent_of(at)) {
      // The folders above the root need not be ours to open, nor on a writable file system.
      const auto synced = co_await disk().sync_directory(rt::parent_of(at));
      if (!synced && synced.error().code == rt::IoErrorCode::kFailed) co_return written(at, synced);
    }
    root_durable_ = true;
    if (durable_folders_.size() >= kDurableFoldersMax) durable_folders_.clear();
    durable_folders_.insert(std::move(folder));
    co_return {};
  }

  rt::Task<Result<rt::FileRef>> create(std::string path) {
    CO_TRY(co_await make_folder(rt::parent_of(path)));
    auto file = co_await disk().open(path, rt::OpenMode::kCreateNew);
    if (!file && file.error().code == rt::IoErrorCode::kNotFound) {
      durable_folders_.clear();
      root_durable_ = false;
      CO_TRY(co_await make_folder(rt::parent_of(path)));
      file = co_await disk().open(path, rt::OpenMode::kCreateNew);
    }
    co_return written(rt::parent_of(path), std::move(file));
  }

  rt::Task<Result<void>> write_synced(rt::FileRef file, std::uint64_t position,
                                      base::SharedBytes bytes) {
    const std::array<base::Bytes, 1> slices{bytes.span()};
    const auto done = bytes.empty() ? co_await disk().sync(file)
                                    : co_await disk().write_and_sync(file, position, slices);
    CO_TRY(written(rt::parent_of(file->path()), done));
    co_return {};
  }

  rt::Task<Result<void>> write_whole(std::string path, base::SharedBytes bytes) {
    rt::FileRef file = CO_TRY(co_await create(std::move(path)));
    co_return co_await write_synced(std::move(file), 0, std::move(bytes));
  }

  rt::Task<Result<void>> check_room(std::uint64_t bytes) {
    const auto space = co_await disk().space(root_);
    // Some file systems do not know their size.
    if (!space || space->total_bytes == 0 || space->free_bytes >= bytes + reserve_bytes_) {
      co_return {};
    }
    co_return failure(Error::Kind::kFull, "the disk of " + root_ +
                                              " is full, apart from moldau.disk.reserve.bytes; "
                                              "make room there");
  }

  // Each piece is synced and leaves the page cache, so that a large object neither delays the syncs
  // of the logs nor pushes their pages out.
  rt::Task<Result<void>> write_pieces(std::string path, Source* source, Limit limit) {
    CO_TRY(go_on(limit));
    const rt::FileRef file = CO_TRY(co_await create(std::move(path)));
    std::uint64_t position = 0;
    do {
      const auto piece = CO_TRY(co_await internal::read_piece(source, position, kPieceBytes));
      CO_TRY(go_on(limit));
      CO_TRY(co_await check_room(source->size() - position));
      CO_TRY(co_await write_synced(file, position, piece));
      if (!piece.empty()) co_await disk().forget(file, position, piece.size());
      position += piece.size();
    } while (position < source->size());
    co_return {};
  }

  rt::Task<Result<void>> make_last(std::string path) {
    const auto synced = co_await disk().sync_directory(rt::parent_of(path));
    if (synced) co_return {};
    co_return failure(Error::Kind::kUnknown,
                      disk_error("sync the folder of", path, synced.error()).message);
  }

  rt::Task<Result<void>> publish(std::string temporary, std::string path) {
    const auto renamed = co_await disk().rename(std::move(temporary), path);
    if (renamed) co_return co_await make_last(std::move(path));
    Error error = disk_error("write", path, renamed.error());
    // A file server may have renamed it, and lost its response.
    if (error.kind == Error::Kind::kUnavailable) error.kind = Error::Kind::kUnknown;
    co_return std::unexpected(std::move(error));
  }

  rt::Task<Result<std::unique_ptr<rt::FileLock>>> lock_folder(std::string folder, Limit limit) {
    const base::Instant deadline = loop_->now() + limit.timeout;
    base::Backoff backoff(std::chrono::milliseconds(1), std::chrono::milliseconds(50));
    while (true) {
      auto lock = co_await disk().lock(folder + "/.lock");
      if (lock || lock.error().code != rt::IoErrorCode::kLocked) {
        co_return written(folder + "/.lock", std::move(lock));
      }
      if (loop_->now() >= deadline) {
        co_return failure(Error::Kind::kUnavailable,
                          "another writer has held " + folder + "/.lock until the timeout");
      }
      co_await rt::sleep_for(*loop_, backoff.next(loop_->rng()), limit.token);
      CO_TRY(go_on(limit));
    }
  }

  rt::Task<Result<void>> publish_if(std::string temporary, std::string path,
                                    std::optional<Version> expected, Limit limit) {
    const auto lock = CO_TRY(co_await lock_folder(rt::parent_of(path), limit));
    auto now = co_await read_whole(path);
    if (!now && now.error().kind != Error::Kind::kAbsent) co_return std::unexpected(now.error());
    if (now ? expected != now->version : expected.has_value()) {
      co_return failure(Error::Kind::kConditionFailed, path + " was changed by another writer");
    }
    co_return co_await publish(std::move(temporary), std::move(path));
  }

  rt::Task<Version> version_of(base::SharedBytes bytes) {
    const std::string digest = co_await rt::run_work(
        *loop_, [bytes] { return security::digest_of(security::Digest::kSha256, bytes.text()); });
    co_return Version{base::to_hex(base::as_bytes(digest))};
  }

  rt::Task<Result<base::SharedBytes>> read_part(rt::FileRef file, std::uint64_t position,
                                                std::size_t length) {
    base::ByteBuffer buffer(length);
    const auto count = co_await disk().read_at(file, position, buffer.extend(length));
    buffer.shrink(CO_TRY(was_read(file->path(), count)));
    const base::SharedBytes bytes = buffer.freeze();
    co_return bytes.compacted();
  }

  rt::Task<Result<Object>> read_whole(std::string path) {
    const auto file = CO_TRY(was_read(path, co_await disk().open(path, rt::OpenMode::kRead)));
    const std::uint64_t size = CO_TRY(was_read(path, co_await disk().size(file)));
    CO_TRY(internal::check_whole(path.substr(root_.size() + 1), size));
    Object object;
    if (size > 0) object.bytes = CO_TRY(co_await read_part(file, 0, size));
    object.version = co_await version_of(object.bytes);
    co_return object;
  }

  // In the order of their keys. Those of folders end with '/'.
  rt::Task<Result<std::vector<std::string>>> names_in(std::string prefix, Limit limit) {
    CO_TRY(go_on(limit));
    std::string path = path_of(prefix);
    path.pop_back();
    auto entries = was_read(path, co_await disk().list(path));
    std::vector<std::string> names;
    if (!entries && entries.error().kind == Error::Kind::kAbsent) co_return names;
    if (!entries) co_return std::unexpected(std::move(entries.error()));
    for (const auto& entry : *entries)
      names.push_back(entry.name + (entry.is_directory ? "/" : ""));
    std::ranges::sort(names);
    co_return names;
  }

  // Folders stay when their objects go, but a listing must not show them.
  rt::Task<Result<bool>> has_objects(std::string prefix, Limit limit) {
    const auto names = CO_TRY(co_await names_in(prefix, limit));
    for (const std::string& name : names) {
      const std::string key = prefix + name;
      if (is_key(key)) co_return true;
      if (!internal::check_prefix(key)) continue;
      if (CO_TRY(co_await has_objects(key, limit))) co_return true;
    }
    co_return false;
  }

  // Ends early once the page is full, which sets its `next` to its last key.
  rt::Task<Result<void>> walk(std::string prefix, const ListRequest* request, Page* page,
                              Limit limit) {
    const auto names = CO_TRY(co_await names_in(prefix, limit));
    for (const std::string& name : names) {
      const std::string key = prefix + name;
      const bool folder = internal::check_prefix(key).has_value();
      if (folder && !request->shallow) {
        if (key <= request->from && !request->from.starts_with(key)) continue;
        CO_TRY(co_await walk(key, request, page, limit));
      } else if (key <= request->from) {
        continue;
      } else if (folder) {
        if (CO_TRY(co_await has_objects(key, limit))) page->folders.push_back(key);
      } else if (is_key(key)) {
        const auto info = was_read(path_of(key), co_await disk().info(path_of(key)));
        if (!info && info.error().kind == Error::Kind::kAbsent) continue;
        if (!info) co_return std::unexpected(info.error());
        page->entries.push_back({.key = key, .size = info->size, .modified = info->modified});
      }
      if (page->entries.size() + page->folders.size() < kPageEntriesMax) continue;
      if (page->next.empty()) page->next = key;
      break;
    }
    co_return {};
  }

  rt::Loop* loop_;
  std::string root_;
  std::string url_;
  std::uint64_t reserve_bytes_;
  bool root_durable_ = false;
  std::set<std::string> durable_folders_;
};

}  // namespace

std::unique_ptr<Store> open_directory(rt::Loop& loop, std::string path,
                                      std::uint64_t reserve_bytes) {
  return std::make_unique<DirectoryStore>(loop, std::move(path), reserve_bytes);
}

}  // namespace moldau::objects
