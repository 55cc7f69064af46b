// A library for LD_PRELOAD that takes time out of CLOCK_MONOTONIC, as the suspension of a Linux machine does.
// The file that SUSPENDED_FILE names has the nanoseconds as 8 bytes. Write them while the process is stopped.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000LL

static const int64_t none;
static const volatile int64_t *suspended = &none;
static int (*timed_wait)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);

__attribute__((constructor)) static void start(void) {
    timed_wait = dlvsym(RTLD_NEXT, "pthread_cond_timedwait", "GLIBC_2.3.2");
    if (!timed_wait)
        timed_wait = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
    int file = open(getenv("SUSPENDED_FILE"), O_RDONLY | O_CLOEXEC);
    suspended = mmap(NULL, sizeof *suspended, PROT_READ, MAP_SHARED, file, 0);
    if (suspended == MAP_FAILED)
        abort();
    close(file);
}

static struct timespec plus(struct timespec time, int64_t nanoseconds) {
    int64_t sum = time.tv_sec * SECOND + time.tv_nsec + nanoseconds;
    return (struct timespec){sum / SECOND, sum % SECOND};
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = syscall(SYS_clock_gettime, clock, time);
    if (result == 0 && (clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE))
        *time = plus(*time, -*suspended);
    return result;
}

// The kernel compares a deadline with its own clock. A deadline by the wall clock lies after the year 2001.
int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline) {
    struct timespec real = deadline->tv_sec < 1000000000 ? plus(*deadline, *suspended) : *deadline;
    return timed_wait(condition, mutex, &real);
}
