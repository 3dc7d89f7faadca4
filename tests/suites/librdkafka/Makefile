# Compiles the tests with the numbers in TESTS, and links them with the finished library.
# Runs in the tests/ folder of librdkafka's source: names of files become names of topics.
harness := test.c rusage.c testcpp.cpp sockem.c sockem_ctrl.c \
  $(addprefix ../src/,tinycthread.c tinycthread_extra.c rdlist.c) cpp_interface.cpp
chosen := $(foreach number,$(TESTS),$(wildcard $(number)-*.c $(number)-*.cpp))
# Those that were asked for before stay in.
objects := $(sort $(addsuffix .o,$(harness) $(chosen)) $(wildcard *.o))

test-runner: $(objects)
	g++ -rdynamic -Wl,-rpath,$(abspath ..) -o $@ $^ ../librdkafka.so -lpthread -ldl

# As one unit: each of these small files reads the same large headers.
cpp_interface.cpp:
	printf '#include "%s"\n' $(wildcard ../src-cpp/*.cpp) >$@

%.c.o: %.c
	ccache gcc -w -I../src -c $< -o $@
%.cpp.o: %.cpp
	ccache g++ -w -I../src -I../src-cpp -c $< -o $@
