// What a background task may be given: values that stay valid after the caller has returned. The
// check sees a type and what it contains as a container or an optional. It cannot see the members
// of a struct.
#pragma once

#include <functional>
#include <iterator>
#include <ranges>
#include <type_traits>

namespace moldau::rt {

// True for pointers, iterators, std::ref, std::string_view and std::span.
template <class T>
consteval bool is_view() {
  if constexpr (std::is_pointer_v<T> || std::input_or_output_iterator<T> ||
                std::ranges::borrowed_range<T> || std::is_reference_v<std::unwrap_reference_t<T>>) {
    return true;
  } else if constexpr (requires { requires !std::is_same_v<typename T::value_type, T>; }) {
    return is_view<typename T::value_type>();
  } else {
    return false;
  }
}

template <class T>
concept Owned = !is_view<T>();

// A function, or a lambda without captures: a capture may be a reference.
template <class T>
concept PlainFunction = std::is_function_v<std::remove_pointer_t<T>> || std::is_empty_v<T>;

}  // namespace moldau::rt
