// The calls of a store as requests of S3. It sends no HEAD, whose errors have no body and so cannot
// tell an absent object from an absent bucket.
#include "objects/s3_store.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/core.h>

#include "base/base64.h"
#include "base/crc32c.h"
#include "base/result.h"
#include "objects/internal/arguments.h"
#include "objects/internal/s3_client.h"
#include "objects/probe.h"
#include "rt/scope.h"
#include "rt/work.h"

namespace moldau::objects {
namespace {

using internal::failure;
using internal::kCrcField;
using internal::Part;
using internal::S3Request;
using Etag = S3Conditions::Etag;

constexpr std::uint64_t kS3PartsMax = 10'000;
// An upload is aborted after a stop, too. sweep() finds it if this fails.
constexpr base::Duration kAbortTimeout = std::chrono::seconds(1);
constexpr base::Duration kAbsentTrialTimeout = std::chrono::seconds(2);
constexpr const char* kVersioningRemedy =
    ". The bucket has versioning, with which Ceph 16 keeps no conditions: move the store to a "
    "bucket that has never had it";

std::string crc32c_text(base::Bytes bytes) {
  const std::uint32_t crc = base::crc32c(bytes);
  const std::array<char, 4> big_endian{static_cast<char>(crc >> 24), static_cast<char>(crc >> 16),
                                       static_cast<char>(crc >> 8), static_cast<char>(crc)};
  return base::to_base64({big_endian.data(), big_endian.size()});
}

std::string etag_text(const Version& version, Etag form) {
  std::string text = version.text;
  if (form == Etag::kBare || form == Etag::kQuoted) std::erase(text, '"');
  return form == Etag::kQuoted ? '"' + text + '"' : text;
}

// The server may have failed the write only for the form of its ETag.
bool may_be_of_form(const Error& error) {
  return error.kind == Error::Kind::kConditionFailed || error.kind == Error::Kind::kRefused;
}

Error absent_fails_condition(Error error) {
  if (error.kind == Error::Kind::kAbsent) error.kind = Error::Kind::kConditionFailed;
  return error;
}

class S3Store final : public Store {
 public:
  S3Store(rt::Loop& loop, S3Settings settings, std::shared_ptr<S3Conditions> conditions)
      : loop_(&loop), client_(loop, std::move(settings)), conditions_(std::move(conditions)) {}

  [[nodiscard]] const std::string& url() const override { return settings().url; }
  [[nodiscard]] bool keeps_versions() const override { return client_.is_versioned(); }
  rt::Task<> close() override {
    client_.close_idle();
    co_return;
  }

  rt::Task<Result<void>> put(std::string key, Source* source, Limit limit) override {
    CO_TRY(internal::check_key(key));
    const std::uint64_t size = source->size();
    if (size <= settings().part_bytes) {
      auto bytes = CO_TRY(co_await internal::read_piece(source, 0, settings().part_bytes));
      S3Request request = co_await put_request(std::move(key), std::move(bytes));
      CO_TRY(co_await send(std::move(request), limit));
      co_return {};
    }
    if (size > kS3PartsMax * settings().part_bytes) {
      co_return failure(Error::Kind::kRefused, key + " has more parts than S3 allows");
    }
    const internal::Upload upload = CO_TRY(co_await begin_upload(key, true, limit));
    auto parts = co_await put_parts(upload, source, limit);
    co_return co_await end_upload(upload, std::move(parts), size, limit);
  }

  rt::Task<Result<Version>> put_if(std::string key, base::SharedBytes bytes,
                                   std::optional<Version> expected, Limit limit) override {
    CO_TRY(internal::check_whole(key, bytes.size()));
    if (expected && !internal::is_field_value(expected->text)) {
      co_return failure(Error::Kind::kConditionFailed, key + " cannot have that version");
    }
    if (!expected) co_return co_await write_if(std::move(key), std::move(bytes), {}, limit);
    if (conditions_->may_match_absent) {
      auto found = co_await size(key, limit);
      if (!found) co_return std::unexpected(absent_fails_condition(std::move(found.error())));
    }
    const std::string tried = etag_text(*expected, conditions_->etag);
    auto written = co_await write_if(key, bytes, tried, limit);
    if (written || !may_be_of_form(written.error())) co_return written;
    if (!co_await has_version(key, *expected, limit)) co_return written;
    // The condition held. The store may have been upgraded, or this node takes it over unprobed.
    if (etag_text(*expected, conditions_->etag) == tried) {
      const std::string top_folder = key.substr(0, key.find('/') + 1);
      auto learnt = co_await learn_conditions(probe_key(*loop_, top_folder + "probes/"), limit);
      // A failed condition would pass for a race, and hide why the store takes no write.
      const bool hides_cause = written.error().kind == Error::Kind::kConditionFailed;
      if (!learnt && learnt.error().kind == Error::Kind::kRefused &&
          (hides_cause || learnt.error().is_unsafe)) {
        co_return std::unexpected(learnt.error());
      }
    }
    std::string etag = etag_text(*expected, conditions_->etag);
    if (etag == tried) co_return written;
    co_return co_await write_if(std::move(key), std::move(bytes), std::move(etag), limit);
  }

  rt::Task<Result<void>> learn_conditions(std::string key, Limit limit) override {
    CO_TRY(internal::check_key(key));
    auto etag = co_await learn_etag_form(key, limit);
    std::ignore = co_await remove(key, limit);
    if (!etag && etag.error().kind == Error::Kind::kRefused && client_.is_google()) {
      etag.error().message += std::string(". ") + kGoogleUnsupported;
    }
    if (!etag) co_return std::unexpected(std::move(etag.error()));
    // No outcome of this write makes a store unfit, so it is not worth a long wait.
    key += "-absent";
    const auto created = co_await write_if(
        key, base::SharedBytes::copy_of("absent"), *etag,
        {.token = limit.token, .timeout = std::min(limit.timeout, kAbsentTrialTimeout)});
    conditions_->may_match_absent =
        created || created.error().kind != Error::Kind::kConditionFailed;
    if (conditions_->may_match_absent) std::ignore = co_await remove(key, limit);
    co_return {};
  }

  rt::Task<Result<void>> copy(std::string from, std::string to, Limit limit) override {
    CO_TRY(internal::check_key(to));
    const std::uint64_t bytes = CO_TRY(co_await size(from, limit));
    if (from == to) co_return {};
    const std::string source = "/" + settings().bucket + "/" + settings().prefix + from;
    if (bytes <= settings().copy_part_bytes) {
      S3Request request{.method = "PUT",
                        .key = std::move(to),
                        .fields = {{"x-amz-copy-source", source}},
                        .writes = true,
                        .result_root = "CopyObjectResult"};
      CO_TRY(co_await send(std::move(request), limit));
      co_return {};
    }
    const internal::Upload upload = CO_TRY(co_await begin_upload(to, false, limit));
    auto parts = co_await copy_parts(upload, source, bytes, limit);
    co_return co_await end_upload(upload, std::move(parts), bytes, limit);
  }

  rt::Task<Result<void>> remove(std::string key, Limit limit) override {
    CO_TRY(internal::check_key(key));
    S3Request request{.method = "DELETE", .key = std::move(key), .writes = true};
    const auto reply = co_await client_.send(std::move(request), limit);
    if (reply || reply.error().cause == Error::Kind::kAbsent) co_return {};
    co_return std::unexpected(reply.error().error);
  }

  rt::Task<Result<Object>> get(std::string key, Limit limit) override {
    CO_TRY(internal::check_key(key));
    S3Request request{.method = "GET", .key = key, .body_bytes_max = kWholeBytesMax};
    client::HttpReply reply = CO_TRY(co_await send(std::move(request), limit));
    const std::string_view etag = reply.head.field("etag");
    if (!internal::is_field_value(etag)) co_return garbled(key, "without an ETag");
    // A body that only the end of the connection ends may be cut off.
    if (reply.head.status != 200 || (reply.head.field("content-length").empty() &&
                                     reply.head.field("transfer-encoding").empty())) {
      co_return garbled(key, "without the object's length");
    }
    co_return Object{.bytes = std::move(reply.body), .version = {std::string(etag)}};
  }

  rt::Task<Result<base::SharedBytes>> get_range(std::string key, std::uint64_t position,
                                                std::size_t length, Limit limit) override {
    Ranged got = CO_TRY(co_await read_range(std::move(key), position, length, limit));
    co_return std::move(got.bytes);
  }

  rt::Task<Result<std::uint64_t>> size(std::string key, Limit limit) override {
    const Ranged got = CO_TRY(co_await read_range(std::move(key), 0, 1, limit));
    co_return got.total;
  }

  // S3 responds with empty pages where it passes over many delete markers.
  rt::Task<Result<Page>> list(ListRequest wanted, Limit limit) override {
    for (;;) {
      Page page = CO_TRY(co_await list_once(wanted, limit));
      if (!page.entries.empty() || !page.folders.empty() || page.next.empty()) co_return page;
      wanted.from = std::move(page.next);
    }
  }

  rt::Task<Result<std::size_t>> sweep(std::string prefix, base::Duration age,
                                      Limit limit) override {
    CO_TRY(internal::check_prefix(prefix));
    const Swept swept = CO_TRY(co_await abort_old(prefix, true, age, limit));
    if (swept.listed > 0 || settings().at_aws) co_return swept.aborted;
    // MinIO takes a prefix for a whole key. A policy may forbid a listing without one.
    const auto all = co_await abort_old(prefix, false, age, limit);
    if (all) co_return all->aborted;
    if (all.error().kind == Error::Kind::kRefused) co_return 0;
    co_return std::unexpected(all.error());
  }

 private:
  using Parts = Result<std::vector<Part>>;
  struct Swept {
    std::size_t listed = 0;
    std::size_t aborted = 0;
  };
  struct Ranged {
    base::SharedBytes bytes;
    std::uint64_t total = 0;  // 0 also for a range beyond the end
  };

  [[nodiscard]] const S3Settings& settings() const { return client_.settings(); }

  [[nodiscard]] std::unexpected<Error> garbled(const std::string& key, std::string_view how) const {
    return failure(
        Error::Kind::kUnavailable,
        fmt::format("{} responded {} for {}/{}", settings().server.url(), how, url(), key));
  }

  rt::Task<Result<client::HttpReply>> send(S3Request request, Limit limit) {
    auto reply = co_await client_.send(std::move(request), limit);
    if (!reply) co_return std::unexpected(std::move(reply.error().error));
    co_return std::move(*reply);
  }

  rt::Task<Result<Page>> list_once(ListRequest wanted, Limit limit) {
    CO_TRY(internal::check_prefix(wanted.prefix));
    const std::string prefix = settings().prefix + wanted.prefix;
    S3Request request{
        .method = "GET",
        .key = "",
        .query = {
            {"list-type", "2"}, {"max-keys", std::to_string(kPageEntriesMax)}, {"prefix", prefix}}};
    if (wanted.shallow) request.query["delimiter"] = "/";
    if (!wanted.from.empty()) request.query["continuation-token"] = wanted.from;
    const client::HttpReply reply = CO_TRY(co_await send(std::move(request), limit));
    auto found = internal::parse_listing(reply.body.text());
    if (!found || (!found->next.empty() && found->next == wanted.from)) {
      co_return garbled(wanted.prefix, "with a malformed listing");
    }
    // What others have put there under names that are no keys is left out.
    Page page{.entries = {}, .folders = {}, .next = std::move(found->next)};
    for (Entry& entry : found->entries) {
      if (!entry.key.starts_with(prefix)) continue;
      entry.key.erase(0, settings().prefix.size());
      if (is_key(entry.key)) page.entries.push_back(std::move(entry));
    }
    for (std::string& folder : found->folders) {
      if (!folder.starts_with(prefix) || folder == prefix) continue;
      folder.erase(0, settings().prefix.size());
      if (internal::check_prefix(folder)) page.folders.push_back(std::move(folder));
    }
    co_return page;
  }

  rt::Task<S3Request> put_request(std::string key, base::SharedBytes bytes) {
    std::string crc = co_await rt::run_work(*loop_, [bytes] { return crc32c_text(bytes.span()); });
    co_return S3Request{.method = "PUT",
                        .key = std::move(key),
                        .fields = {{kCrcField, std::move(crc)}},
                        .body = std::move(bytes),
                        .writes = true};
  }

  // Without `match`: if there is no object.
  rt::Task<Result<Version>> write_if(std::string key, base::SharedBytes bytes,
                                     std::optional<std::string> match, Limit limit) {
    S3Request request = co_await put_request(key, bytes);
    request.fields[match ? "if-match" : "if-none-match"] = match.value_or("*");
    auto reply = co_await client_.send(std::move(request), limit);
    if (reply) {
      const std::string_view etag = reply->head.field("etag");
      if (internal::is_field_value(etag)) co_return Version{std::string(etag)};
      co_return failure(Error::Kind::kUnknown, garbled(key, "without an ETag").error().message);
    }
    // AWS responds 404 when If-Match meets no object.
    Error error = absent_fails_condition(std::move(reply.error().error));
    if (error.kind == Error::Kind::kUnknown &&
        reply.error().cause == Error::Kind::kConditionFailed) {
      // An earlier attempt may be what failed the condition. Other content proves nothing, since it
      // may have replaced ours.
      auto stored = co_await get(std::move(key), limit);
      if (stored && stored->bytes == bytes) co_return std::move(stored->version);
      error.is_overtaken = stored.has_value();
    }
    co_return std::unexpected(std::move(error));
  }

  rt::Task<bool> has_version(std::string key, Version version, Limit limit) {
    const auto stored = co_await get(std::move(key), limit);
    if (!stored) co_return false;
    co_return etag_text(stored->version, Etag::kBare) == etag_text(version, Etag::kBare);
  }

  // A server may ignore a condition that it cannot parse.
  rt::Task<Result<void>> expect_stale(std::string key, std::optional<std::string> match,
                                      Limit limit) {
    auto late = co_await write_if(std::move(key), base::SharedBytes::copy_of("late"), match, limit);
    if (late) co_return unsafe(*this, match ? "it ignores If-Match" : "it ignores If-None-Match");
    if (late.error().kind == Error::Kind::kConditionFailed) co_return {};
    co_return std::unexpected(std::move(late.error()));
  }

  // Yields an ETag in the form that has worked.
  rt::Task<Result<std::string>> learn_etag_form(std::string key, Limit limit) {
    const auto next = base::SharedBytes::copy_of("next");
    const Version version =
        CO_TRY(co_await write_if(key, base::SharedBytes::copy_of("first"), {}, limit));
    if (client_.is_google()) CO_TRY(co_await expect_stale(key, {}, limit));
    const std::array forms{Etag::kAsGiven,
                           version.text.contains('"') ? Etag::kBare : Etag::kQuoted};
    Error error;
    for (const Etag form : forms) {
      auto written = co_await write_if(key, next, etag_text(version, form), limit);
      if (written) {
        if (form != conditions_->etag)
          CO_TRY(co_await expect_stale(key, etag_text(version, form), limit));
        conditions_->etag = form;
        co_return etag_text(version, form);
      }
      error = std::move(written.error());
      if (!may_be_of_form(error)) co_return std::unexpected(std::move(error));
    }
    co_return failure(Error::Kind::kRefused,
                      fmt::format("{} cannot be used: it refused If-Match with the object's ETag, "
                                  "with and without quotes: {}{}",
                                  url(), error.message, keeps_versions() ? kVersioningRemedy : ""));
  }

  rt::Task<Result<Swept>> abort_old(std::string prefix, bool server_filters, base::Duration age,
                                    Limit limit) {
    const auto age_ms = std::chrono::duration_cast<base::Milliseconds64>(age).count();
    const std::string whole = settings().prefix + prefix;
    S3Request request{.method = "GET", .key = "", .query = {{"uploads", ""}}};
    if (server_filters) request.query["prefix"] = whole;
    Swept swept;
    while (true) {
      const client::HttpReply reply = CO_TRY(co_await send(request, limit));
      auto page = internal::parse_uploads(reply.body.text());
      if (!page) co_return garbled(prefix, "with a malformed list of uploads");
      swept.listed += page->uploads.size();
      const base::Timestamp before(client_.server_now().value() - age_ms);
      for (internal::Upload& upload : page->uploads) {
        if (!upload.key.starts_with(whole) || upload.began.value_or(before) >= before) continue;
        upload.key.erase(0, settings().prefix.size());
        // A DELETE without an id would remove the object.
        if (!is_key(upload.key) || upload.id.empty()) continue;
        CO_TRY(co_await abort(upload, limit));
        ++swept.aborted;
      }
      const internal::Pairs asked = request.query;
      request.query["key-marker"] = page->next_key;
      request.query["upload-id-marker"] = page->next_id;
      if (page->next_key.empty() || request.query == asked) co_return swept;
    }
  }

  rt::Task<Result<Ranged>> read_range(std::string key, std::uint64_t position, std::size_t length,
                                      Limit limit) {
    ASSERT(length > 0);
    CO_TRY(internal::check_whole(key, length));
    S3Request request{
        .method = "GET",
        .key = key,
        .fields = {{"range", fmt::format("bytes={}-{}", position, position + length - 1)}},
        .body_bytes_max = length};
    client::HttpReply reply = CO_TRY(co_await send(std::move(request), limit));
    const std::size_t count = reply.body.size();
    if (reply.head.status == 416) co_return Ranged();
    if (reply.head.status == 200 && reply.head.field("content-length") == std::to_string(count) &&
        reply.head.field("content-range").empty() && !reply.head.field("etag").empty()) {
      // A server may ignore the range, and send the whole object.
      const std::size_t first = std::min<std::uint64_t>(position, count);
      co_return Ranged{reply.body.slice(first, std::min(length, count - first)), count};
    }
    const auto range = internal::parse_content_range(reply.head.field("content-range"));
    if (!range || range->first != position || range->count != count ||
        count != std::min<std::uint64_t>(length, range->total - position)) {
      co_return garbled(key, "with other bytes than those asked");
    }
    co_return Ranged{std::move(reply.body), range->total};
  }

  rt::Task<Result<internal::Upload>> begin_upload(std::string key, bool checksums, Limit limit) {
    S3Request request{.method = "POST", .key = key, .query = {{"uploads", ""}}};
    if (checksums) request.fields[internal::kCrcAlgorithmField] = "CRC32C";
    const client::HttpReply reply = CO_TRY(co_await send(std::move(request), limit));
    auto id = internal::parse_child(reply.body.text(), "InitiateMultipartUploadResult", "UploadId");
    if (!id) co_return garbled(key, "without the id of an upload");
    co_return internal::Upload{.key = std::move(key), .id = std::move(*id), .began = {}};
  }

  rt::Task<> put_part(internal::Upload upload, std::size_t number, base::SharedBytes bytes,
                      Limit limit, Result<Part>* into) {
    S3Request request = co_await put_request(upload.key, std::move(bytes));
    request.writes = false;
    request.query = {{"partNumber", std::to_string(number)}, {"uploadId", upload.id}};
    std::string crc = request.fields[kCrcField];
    const auto reply = co_await send(std::move(request), limit);
    if (!reply) {
      *into = std::unexpected(reply.error());
    } else if (const auto etag = reply->head.field("etag"); internal::is_field_value(etag)) {
      *into = Part{.etag = std::string(etag), .crc32c = client_.sends_crc() ? std::move(crc) : ""};
    } else {
      *into = garbled(upload.key, "without an ETag");
    }
  }

  // It reads the next piece while it sends one.
  rt::Task<Parts> put_parts(internal::Upload upload, Source* source, Limit limit) {
    std::vector<Part> parts;
    auto piece = CO_TRY(co_await internal::read_piece(source, 0, settings().part_bytes));
    for (std::uint64_t position = piece.size(); !piece.empty(); position += piece.size()) {
      Result<Part> part;
      rt::Scope sending(*loop_);
      sending.spawn(put_part(upload, parts.size() + 1, std::move(piece), limit, &part));
      auto next = co_await internal::read_piece(source, position, settings().part_bytes);
      co_await sending.join();
      parts.push_back(CO_TRY(std::move(part)));
      piece = CO_TRY(std::move(next));
    }
    co_return parts;
  }

  rt::Task<Parts> copy_parts(internal::Upload upload, std::string source, std::uint64_t size,
                             Limit limit) {
    std::vector<Part> parts;
    for (std::uint64_t first = 0; first < size; first += settings().copy_part_bytes) {
      const std::uint64_t last = std::min(size, first + settings().copy_part_bytes) - 1;
      S3Request request{
          .method = "PUT",
          .key = upload.key,
          .query = {{"partNumber", std::to_string(parts.size() + 1)}, {"uploadId", upload.id}},
          .fields = {{"x-amz-copy-source", source},
                     {"x-amz-copy-source-range", fmt::format("bytes={}-{}", first, last)}},
          .result_root = "CopyPartResult"};
      const client::HttpReply reply = CO_TRY(co_await send(std::move(request), limit));
      const auto etag = internal::parse_child(reply.body.text(), "CopyPartResult", "ETag");
      parts.push_back({.etag = etag.value_or(""), .crc32c = ""});
    }
    co_return parts;
  }

  rt::Task<Result<void>> complete(internal::Upload upload, std::vector<Part> parts,
                                  std::uint64_t bytes, Limit limit) {
    S3Request request{.method = "POST",
                      .key = upload.key,
                      .query = {{"uploadId", upload.id}},
                      .fields = {{"content-type", "application/xml"}},
                      .body = base::SharedBytes::copy_of(internal::completion_text(parts)),
                      .writes = true,
                      .result_root = "CompleteMultipartUploadResult"};
    const auto reply = co_await client_.send(std::move(request), limit);
    if (reply) co_return {};
    const internal::S3Failure& failed = reply.error();
    // The upload is gone because an earlier attempt has completed it.
    if (failed.error.kind == Error::Kind::kUnknown && failed.cause == Error::Kind::kAbsent &&
        co_await size(upload.key, limit) == bytes) {
      co_return {};
    }
    co_return std::unexpected(failed.error);
  }

  rt::Task<Result<void>> end_upload(internal::Upload upload, Parts parts, std::uint64_t bytes,
                                    Limit limit) {
    Result<void> done;
    if (parts) {
      done = co_await complete(upload, std::move(*parts), bytes, limit);
    } else {
      done = std::unexpected(std::move(parts.error()));
    }
    if (done) co_return done;
    // It is the upload that is absent: somebody has aborted it.
    if (done.error().kind == Error::Kind::kAbsent) done.error().kind = Error::Kind::kUnavailable;
    std::ignore = co_await abort(std::move(upload), {.token = {}, .timeout = kAbortTimeout});
    co_return done;
  }

  rt::Task<Result<void>> abort(internal::Upload upload, Limit limit) {
    S3Request request{.method = "DELETE", .key = upload.key, .query = {{"uploadId", upload.id}}};
    const auto reply = co_await send(std::move(request), limit);
    if (reply || reply.error().kind == Error::Kind::kAbsent) co_return {};
    co_return std::unexpected(reply.error());
  }

  rt::Loop* loop_;
  internal::S3Client client_;
  std::shared_ptr<S3Conditions> conditions_;
};

}  // namespace

std::unique_ptr<Store> open_s3(rt::Loop& loop, S3Settings settings,
                               std::shared_ptr<S3Conditions> conditions) {
  return std::make_unique<S3Store>(loop, std::move(settings), std::move(conditions));
}

}  // namespace moldau::objects
