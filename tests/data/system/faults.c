// Loaded with LD_PRELOAD, this makes the system misbehave as environment variables ask.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// KILL_AT=N kills the process before its Nth rename or unlink.
static void count_change(void) {
    static _Atomic int changes;
    const char *limit = getenv("KILL_AT");
    if (limit && ++changes == atoi(limit)) raise(SIGKILL);
}

int rename(const char *from, const char *to) {
    count_change();
    return renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int unlink(const char *path) {
    if (access(path, F_OK) == 0) count_change();
    return unlinkat(AT_FDCWD, path, 0);
}

// FSYNC_ERROR=N makes fsync fail with that error number. Otherwise it does nothing, which a kill cannot reveal.
int fsync(int) {
    const char *error = getenv("FSYNC_ERROR");
    if (error) errno = atoi(error);
    return error ? -1 : 0;
}

// FAST_TERMINAL makes standard error a terminal, and the monotonic clock run 1,000 times as fast.
int isatty(int descriptor) {
    return getenv("FAST_TERMINAL") && descriptor == STDERR_FILENO;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = (int)syscall(SYS_clock_gettime, clock, time);
    if (clock == CLOCK_MONOTONIC && getenv("FAST_TERMINAL")) time->tv_sec = time->tv_sec * 1000 + time->tv_nsec / 1000000;
    return result;
}
