// The codec of a message whose struct is not known here. It is instantiated in the message's own
// generated file (codec.h defines it), so the table of all messages compiles in no time.
#pragma once

#include <cstdint>
#include <expected>

#include "base/bytes.h"
#include "wire/message.h"

namespace moldau::wire::internal {

template <class Message>
std::expected<void, WireError> reread(Reader& in, std::int16_t version, Printer* text,
                                      Writer* bytes);

}  // namespace moldau::wire::internal
