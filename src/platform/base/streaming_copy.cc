#include "base/streaming_copy.h"

#include <algorithm>
#include <cstdint>

#if defined(__x86_64__)
#include <immintrin.h>
#endif

#include "base/prefetch.h"

namespace moldau::base {

#if defined(__x86_64__)

namespace {

// For less the processor's widest units are not woken.
constexpr std::size_t kWholeBytesMin = 1024;

void stream_in_quarters(Bytes lines, std::byte* to) {
  for (std::size_t at = 0; at < lines.size(); at += sizeof(__m128i)) {
    _mm_stream_si128(reinterpret_cast<__m128i*>(to + at),
                     _mm_loadu_si128(reinterpret_cast<const __m128i_u*>(lines.data() + at)));
  }
}

// A line that is stored at once is on its way sooner.
[[gnu::target("avx512f")]] void stream_whole(Bytes lines, std::byte* to) {
  for (std::size_t at = 0; at < lines.size(); at += sizeof(__m512i)) {
    _mm512_stream_si512(reinterpret_cast<__m512i*>(to + at), _mm512_loadu_si512(lines.data() + at));
  }
}

}  // namespace

// Whole lines of the cache only: a part of one would cost a read of the rest.
void streaming_copy(Bytes from, std::byte* to) {
  const std::size_t to_line = -reinterpret_cast<std::uintptr_t>(to) % kCacheLineBytes;
  const std::size_t begin = std::min(to_line, from.size());
  const Bytes lines =
      from.subspan(begin, (from.size() - begin) / kCacheLineBytes * kCacheLineBytes);
  const std::size_t end = begin + lines.size();
  std::ranges::copy(from.first(begin), to);
  if (lines.size() >= kWholeBytesMin && __builtin_cpu_supports("avx512f") != 0) {
    stream_whole(lines, to + begin);
  } else {
    stream_in_quarters(lines, to + begin);
  }
  std::ranges::copy(from.subspan(end), to + end);
}

void finish_streaming_copies() { _mm_sfence(); }

#else

void streaming_copy(Bytes from, std::byte* to) { std::ranges::copy(from, to); }
void finish_streaming_copies() {}

#endif

}  // namespace moldau::base
