// The limits, inputs and state of the controller's operations on SCRAM credentials and delegation
// tokens. They are plain values with one owner.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "wire/alter_user_scram_credentials_request.h"
#include "wire/alter_user_scram_credentials_response.h"
#include "wire/create_delegation_token_request.h"
#include "wire/create_delegation_token_response.h"
#include "wire/expire_delegation_token_request.h"
#include "wire/expire_delegation_token_response.h"
#include "wire/renew_delegation_token_request.h"
#include "wire/renew_delegation_token_response.h"

namespace moldau::controller {

inline constexpr std::size_t kScramCredentialsMax = 200'000;
// The size limit of a SCRAM user's name, and also of a salt.
inline constexpr std::size_t kScramFieldBytesMax = 1'024;
// The cluster holds at most this many delegation tokens. The limit is needed because every user may
// create them.
inline constexpr std::size_t kTokensMax = 20'000;
// All tokens together may use 1/kTokenParts of moldau.metadata.bytes. One owner may use
// 1/kTokenParts of those bytes, and of kTokensMax.
inline constexpr std::int64_t kTokenParts = 4;
// The limit on the total size of the names of one token's owner, requester and renewers.
inline constexpr std::size_t kTokenNamesBytesMax = 4'096;

// A request whose outcome depends on who sent it.
template <class Request>
struct SentBy : Request {
  std::string principal;  // The sender, such as "User:alice".
  bool by_plain = false;  // True if the sender has authenticated with SASL/PLAIN.
};

// Maps token ids to the digests of the HMACs that were computed so far. A request identifies a
// token by its HMAC, which no metadata record holds.
using TokenDigests = std::map<std::string, std::string>;

}  // namespace moldau::controller
