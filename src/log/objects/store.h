// Store is the interface of an object store: a directory, or an S3 bucket. Each Store belongs to
// one loop. Any number of calls may be in flight on it, and it must outlive them.
//
// Promises, which every kind of store keeps:
//  - What a call wrote is durable when it returns, and every later call of any node sees it.
//  - An object appears completely or not at all.
//  - Of racing conditional writes that expect the same state, at most one succeeds.
//  - A call retries, with pauses, until Limit::timeout. It ends soon after a stop request.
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

// The largest object that may be read or written in one piece, and the largest range of a read.
inline constexpr std::size_t kWholeBytesMax = std::size_t{64} << 20;
// The most that one Source::read() is asked for. A put holds at most two such pieces in memory.
inline constexpr std::size_t kPieceBytes = std::size_t{8} << 20;
inline constexpr std::size_t kPageEntriesMax = 1000;

struct Error {
  enum class Kind : std::uint8_t {
    // The object does not exist. A missing bucket gives kRefused.
    kAbsent,
    // The object is not in the state that the conditional write expected.
    kConditionFailed,
    // Credentials, permissions or settings are wrong, so an operator must act.
    kRefused,
    // The store has no space left, or a quota is reached.
    kFull,
    // The store was unreachable, slow or sent garbled responses until the timeout.
    kUnavailable,
    // A write may or may not have been applied: see the promises at the top of this file.
    kUnknown,
    // Source::read() failed.
    kSource,
    kStopped,
  };
  Kind kind = Kind::kUnavailable;
  // A clause for an operator that names the object, the cause, and the remedy if there is one. It
  // holds no secrets. Text from the server is shortened and made printable.
  std::string message;
  // True if a reader has rejected the object's content as damaged. An error from the store itself
  // never sets it.
  bool is_damage = false;
  // Set with a kUnknown of put_if(), if the last attempt failed its condition and the object has
  // other content. If an earlier attempt was applied, another write has replaced it.
  bool is_overtaken = false;
  // Set with a kRefused, if the store was seen to violate the condition of a write.
  bool is_unsafe = false;
};
template <class T>
using Result = std::expected<T, Error>;

// Returns the kind as a label for metrics, such as "absent" or "condition_failed".
[[nodiscard]] std::string_view to_string(Error::Kind kind);
[[nodiscard]] bool is_key(std::string_view key);

struct Limit {
  rt::StopToken token;
  // The timeout of the call including its retries. In put() and copy() it applies to each piece.
  base::Duration timeout = std::chrono::seconds(30);
};

// Identifies the content of an object. Equal content may have an equal version (as with S3's ETag),
// so a writer that relies on a condition makes each content unique, with a counter and its own
// name.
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
  // The time of the last write, by the store's clock. A copy may keep the time of its original.
  base::Timestamp modified;
  // True if the object's storage class lets nobody read it until it is retrieved.
  bool is_archived = false;
};

struct ListRequest {
  // The prefix to list. It is empty, or ends with '/'.
  std::string prefix;
  // If true, only the objects directly under the prefix are listed. Deeper ones appear as
  // Page::folders.
  bool shallow = false;
  // Page::next of the previous page, or empty for the first page.
  std::string from;
};
// One page of a listing. Only the last page can be empty, but any page may be short. Each key that
// exists during the whole listing appears once, in bytewise order.
struct Page {
  std::vector<Entry> entries;
  // Each folder includes the prefix, and ends with '/'.
  std::vector<std::string> folders;
  // The ListRequest::from of the next page. It is empty on the last page.
  std::string next;
};

// Supplies the content of an object that is too large to hold in memory.
class Source {
 public:
  virtual ~Source() = default;
  [[nodiscard]] virtual std::uint64_t size() const = 0;
  // Returns exactly these bytes, or a clause that says why it cannot. A put reads each byte once
  // and in order, one read at a time, so a source may keep a checksum and may wait for a rate
  // limit.
  [[nodiscard]] virtual rt::Task<std::expected<base::SharedBytes, std::string>> read(
      std::uint64_t position, std::size_t length) = 0;
};

class Store {
 public:
  virtual ~Store() = default;

  // Returns moldau.tier.url, for messages.
  [[nodiscard]] virtual const std::string& url() const = 0;
  // Returns whether a response has shown that a removed object stays in the store as an older
  // version.
  [[nodiscard]] virtual bool keeps_versions() const { return false; }

  // Writes an object unconditionally, which suits keys that are written once. The source must
  // outlive the call.
  [[nodiscard]] virtual rt::Task<Result<void>> put(std::string key, Source* source,
                                                   Limit limit) = 0;
  // Writes the object only if it has the version `expected`, or, with nullopt, only if it does not
  // exist. An absent object fails the condition of a version, except on MinIO when its removal
  // races with the write. So never delete an object that is replaced in this way.
  [[nodiscard]] virtual rt::Task<Result<Version>> put_if(std::string key, base::SharedBytes bytes,
                                                         std::optional<Version> expected,
                                                         Limit limit) = 0;
  // Copies an object inside the store, unconditionally. The copy survives the removal of its
  // original.
  [[nodiscard]] virtual rt::Task<Result<void>> copy(std::string from, std::string to,
                                                    Limit limit) = 0;
  // Deletes an object. It succeeds if the object is absent.
  [[nodiscard]] virtual rt::Task<Result<void>> remove(std::string key, Limit limit) = 0;

  [[nodiscard]] virtual rt::Task<Result<Object>> get(std::string key, Limit limit) = 0;
  // Reads a range of an object. It returns fewer bytes only where the object ends, and none at or
  // beyond its end. `length` must not be 0.
  [[nodiscard]] virtual rt::Task<Result<base::SharedBytes>> get_range(std::string key,
                                                                      std::uint64_t position,
                                                                      std::size_t length,
                                                                      Limit limit) = 0;
  [[nodiscard]] virtual rt::Task<Result<std::uint64_t>> size(std::string key, Limit limit) = 0;
  [[nodiscard]] virtual rt::Task<Result<Page>> list(ListRequest request, Limit limit) = 0;

  // Removes the leftovers of puts under the prefix whose process died, if they began more than
  // `age` ago: S3's incomplete multipart uploads, or a directory's temporary files. list() shows
  // neither. Returns how many it has removed.
  [[nodiscard]] virtual rt::Task<Result<std::size_t>> sweep(std::string prefix, base::Duration age,
                                                            Limit limit) = 0;

  // Finds out in which form this store needs the condition of a write, by writing and removing an
  // object with this key. The node's stores on all loops then use that form. probe_conditions()
  // calls it.
  [[nodiscard]] virtual rt::Task<Result<void>> learn_conditions(std::string /*key*/, Limit) {
    co_return {};
  }

  // Closes the store's connections, and waits for the work that calls have left running. No call
  // may be in flight.
  [[nodiscard]] virtual rt::Task<> close() { co_return; }
};

// Calls Store::put() with bytes that are in memory.
[[nodiscard]] rt::Task<Result<void>> put_bytes(Store* store, std::string key,
                                               base::SharedBytes bytes, Limit limit);

}  // namespace moldau::objects
