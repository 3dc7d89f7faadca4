// Gives a precompiled header (add_pch in modules.cmake) a target that others can reuse.
