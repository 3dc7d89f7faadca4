// Writes and reads an edge's question for a SCRAM account, and the response.
#include "server/account_question.h"

#include <utility>

#include "wire/reader.h"
#include "wire/writer.h"

namespace moldau::broker {

base::ByteChain question_frame(const ScramQuery& query) {
  wire::Writer out;
  out.boolean(query.mechanism == security::ScramMechanism::kSha512);
  out.boolean(query.by_token);
  out.string(std::string_view(query.user).substr(0, wire::kStringBytesMax), true);
  return out.finish().value_or(base::ByteChain());
}

std::optional<ScramQuery> query_of(base::SharedBytes frame) {
  wire::Reader in(std::move(frame));
  ScramQuery query;
  if (in.boolean()) query.mechanism = security::ScramMechanism::kSha512;
  query.by_token = in.boolean();
  query.user = in.string(true, false).value_or("");
  if (!in.ok()) return std::nullopt;
  return query;
}

base::ByteChain account_frame(const ScramAccount& account) {
  wire::Writer out;
  out.bytes(account.credential.salt, true);
  out.bytes(account.credential.stored_key, true);
  out.bytes(account.credential.server_key, true);
  out.i32(account.credential.iterations);
  out.string(account.principal.name, true);
  out.boolean(account.principal.by_token);
  out.i64(account.expires.value_or(base::kNoTimestamp).value());
  out.string(account.refusal, true);
  return out.finish().value_or(base::ByteChain());
}

std::optional<ScramAccount> account_of(base::SharedBytes frame) {
  wire::Reader in(std::move(frame));
  ScramAccount account;
  account.credential.salt = in.sized_bytes(true, false).value_or(base::SharedBytes());
  account.credential.stored_key = in.sized_bytes(true, false).value_or(base::SharedBytes());
  account.credential.server_key = in.sized_bytes(true, false).value_or(base::SharedBytes());
  account.credential.iterations = in.i32();
  account.principal.name = in.string(true, false).value_or("");
  account.principal.by_token = in.boolean();
  if (const base::Timestamp expires(in.i64()); expires != base::kNoTimestamp) {
    account.expires = expires;
  }
  account.refusal = in.string(true, false).value_or("");
  if (!in.ok()) return std::nullopt;
  return account;
}

}  // namespace moldau::broker
