// Store is a bucket of objects: a directory, or S3. One Store belongs to one loop; any number of
// calls may be in flight on it, and it outlives them.
//
// Promises, which every kind of store keeps:
//  - What a call wrote is durable when it returns, and every later call of any node sees it.
//  - An object appears whole or not at all.
//  - Of racing conditional writes that expect the same state, at most one succeeds.
//  - A call tries again by itself, with pauses, until Limit::timeout. It ends soon after a stop.
//  - A write that ends with kUnknown may have been applied, or may be applied later, even after
//    later calls. A write that ends with any other error was not applied and never will be.
//  - An earlier attempt of a put, copy or remove that has succeeded may be applied again later. So
//    a key is not used again after its removal.
//
// A key is relative to moldau.tier.url: names of [A-Za-z0-9._-] joined by '/'. No name begins with
// '.', and no key is the folder of another. Any other key gives kRefused.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/time.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::objects {

// Of an object that is read or written whole, and of a range.
inline constexpr std::size_t kWholeBytesMax = std::size_t{64} << 20;
// Of one Source::read(). A put holds two such pieces at most.
inline constexpr std::size_t kPieceBytes = std::size_t{8} << 20;
inline constexpr std::size_t kPageEntriesMax = 1000;

struct Error {
  enum class Kind : std::uint8_t {
    kAbsent,           // no such object; a missing bucket is kRefused
    kConditionFailed,  // the object is not as the write expected
    kRefused,          // credentials, rights, settings: an operator must act
    kFull,             // no space, or a quota
    kUnavailable,      // away, slow or garbled until the timeout
    kUnknown,          // only of writes: see above
    kSource,           // Source::read() failed
    kStopped,
  };
  Kind kind = Kind::kUnavailable;
  // A clause for an operator, without secrets: the object, the cause, and the remedy if there is
  // one. What the server said in it is cut and printable.
  std::string message;
  // A reader has refused what the object holds. The store's own refusals say nothing about that.
  bool is_damage = false;
  // With kUnknown of put_if(): the last attempt failed its condition, and the object has other
  // content. If an earlier attempt was applied, another write has replaced it.
  bool is_overtaken = false;
};
template <class T>
using Result = std::expected<T, Error>;

// "absent", "condition_failed": for the labels of metrics.
[[nodiscard]] std::string_view to_string(Error::Kind kind);
[[nodiscard]] bool is_key(std::string_view key);

struct Limit {
  rt::StopToken token;
  // For the call with its retries. For put() and copy(): for each piece.
  base::Duration timeout = std::chrono::seconds(30);
};

// Names the content of an object. Equal content may have an equal version (S3's ETag does), so a
// writer that relies on a condition makes each content unique, with a counter and its own name.
struct Version {
  std::string text;
  friend bool operator==(const Version&, const Version&) = default;
};

struct Object {
  base::SharedBytes bytes;
  Version version;
};

struct Entry {
  std::string key;
  std::uint64_t size = 0;
  base::Timestamp modified;  // by the store's clock; a copy may keep that of its original
  bool is_archived = false;  // its storage class lets nobody read it until it is retrieved
};

struct ListRequest {
  std::string prefix;  // empty, or ends with '/'
  // Only what lies directly under the prefix; what lies deeper is named by Page::folders.
  bool shallow = false;
  std::string from;  // Page::next of the page before
};
// Only the last page can be empty, but any may be short. Each key that exists during the whole
// listing comes once, in the order of its bytes.
struct Page {
  std::vector<Entry> entries;
  std::vector<std::string> folders;  // each with the prefix, and with '/' at its end
  std::string next;                  // empty on the last page
};

// The content of an object that is too large to hold.
class Source {
 public:
  virtual ~Source() = default;
  [[nodiscard]] virtual std::uint64_t size() const = 0;
  // Exactly these bytes, or a clause that says why not. A put reads each byte once and in order,
  // one read at a time: so a source may keep a checksum, and may wait for a rate limit.
  [[nodiscard]] virtual rt::Task<std::expected<base::SharedBytes, std::string>> read(
      std::uint64_t position, std::size_t length) = 0;
};

class Store {
 public:
  virtual ~Store() = default;

  // moldau.tier.url, for messages.
  [[nodiscard]] virtual const std::string& url() const = 0;
  // Whether a response has shown that a removed object stays in the store as an older version.
  [[nodiscard]] virtual bool keeps_versions() const { return false; }

  // Without a condition: for keys that are written once. The source outlives the call.
  [[nodiscard]] virtual rt::Task<Result<void>> put(std::string key, Source* source,
                                                   Limit limit) = 0;
  // Writes if the object has this version; without one, if there is no object. An absent object
  // fails the condition of a version, but on MinIO not if its removal races with the write: never
  // delete what is replaced so.
  [[nodiscard]] virtual rt::Task<Result<Version>> put_if(std::string key, base::SharedBytes bytes,
                                                         std::optional<Version> expected,
                                                         Limit limit) = 0;
  // Inside the store, without a condition. The copy outlives its original.
  [[nodiscard]] virtual rt::Task<Result<void>> copy(std::string from, std::string to,
                                                    Limit limit) = 0;
  // An absent object is no error.
  [[nodiscard]] virtual rt::Task<Result<void>> remove(std::string key, Limit limit) = 0;

  [[nodiscard]] virtual rt::Task<Result<Object>> get(std::string key, Limit limit) = 0;
  // Fewer bytes only where the object ends; none at or beyond its end. `length` is not 0.
  [[nodiscard]] virtual rt::Task<Result<base::SharedBytes>> get_range(std::string key,
                                                                      std::uint64_t position,
                                                                      std::size_t length,
                                                                      Limit limit) = 0;
  [[nodiscard]] virtual rt::Task<Result<std::uint64_t>> size(std::string key, Limit limit) = 0;
  [[nodiscard]] virtual rt::Task<Result<Page>> list(ListRequest request, Limit limit) = 0;

  // Removes what puts under the prefix left behind when their process died, if they began more
  // than `age` ago: S3's incomplete multipart uploads, a directory's temporary files. list() shows
  // neither. Yields how many.
  [[nodiscard]] virtual rt::Task<Result<std::size_t>> sweep(std::string prefix, base::Duration age,
                                                            Limit limit) = 0;

  // For probe_conditions(): finds out how this store wants a condition, by writing and removing an
  // object with that key. The node's stores on all loops then write that way.
  [[nodiscard]] virtual rt::Task<Result<void>> learn_conditions(std::string /*key*/, Limit) {
    co_return {};
  }

  // When no call is in flight: closes its connections, and waits for what calls have left running.
  [[nodiscard]] virtual rt::Task<> close() { co_return; }
};

// Store::put() of bytes that are at hand.
[[nodiscard]] rt::Task<Result<void>> put_bytes(Store* store, std::string key,
                                               base::SharedBytes bytes, Limit limit);

}  // namespace moldau::objects
