using GrainDb.Api.OpenApi;
using Microsoft.AspNetCore.Builder;

namespace GrainDb.Api.Idempotency;

/// <summary>Documents the <c>Idempotency-Key</c> of routes.</summary>
internal static class IdempotencyDocs
{
    private const string KeyText =
        "1 to 255 printable ASCII characters, with or without quotes. Choose a new random key for each request. "
        + "If you retry the request with the same key within ten minutes (the setting IdempotencySeconds), it does "
        + "not take effect again. You get the original response, or idempotency_answer_dropped if a large one was "
        + "dropped. The key stays up to 24 hours while there is space. A range that has no space for a new key refuses "
        + "the request with overloaded. Another request with the same key is refused if its first write is in the "
        + "same range. Only requests that took effect are stored, and refusals after GrainDb-Earlier-Unanswered.";

    private const string LifetimeText =
        "From 1s to 2m. The Idempotency-Key is guaranteed for this time only, and then stays while there is space. "
        + "For clients that send many keys, and retry a request only for seconds.";

    private const string UnansweredText =
        "true: an earlier attempt with this Idempotency-Key had no response, so it may still arrive. If a condition or "
        + "a check does not hold, the refusal is then stored for all attempts, and the response has \"final\":true. "
        + "Any other refusal says nothing about the earlier attempt.";

    private const string NotAfterText =
        "An RFC 3339 time or a timestamp, at most two minutes ahead. After it, this attempt only gets the stored "
        + "response of its Idempotency-Key, and is otherwise refused with untimely_attempt. Send the time at which you "
        + "stop waiting, so that a late attempt cannot undo later writes. It needs an Idempotency-Key, except in "
        + "batches, in changes of indexes, and in writes of one key without a lease. The commit of an "
        + "interactive transaction ignores it, except at nodes of 0.6.0.";

    private const string BesideIdText =
        "1 to 255 printable ASCII characters, with or without quotes. Choose a new random key for each request. "
        + "If the body has no id, the id is derived from this key. So a retry returns the saga or order "
        + "of the first request, as long as that is stored, and other content with the same key is refused. "
        + "If the body has an id, this key has no effect, because the id identifies the request.";

    public static TBuilder WithIdempotency<TBuilder>(this TBuilder builder)
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithIdempotency(KeyText).WithHeader(IdempotencyKey.LifetimeHeader, LifetimeText).WithNotAfter();

    public static TBuilder WithNotAfter<TBuilder>(this TBuilder builder)
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithHeader(NotAfterHeader.Name, NotAfterText).WithErrors(ErrorCode.UntimelyAttempt);

    /// <summary>For routes whose writes have conditions or checks.</summary>
    public static TBuilder WithFinalRefusals<TBuilder>(this TBuilder builder)
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithHeader(IdempotencyKey.UnansweredHeader, UnansweredText);

    /// <summary>For routes that start a saga or an order, which have an id.</summary>
    public static TBuilder WithIdempotencyBesideId<TBuilder>(this TBuilder builder)
        where TBuilder : IEndpointConventionBuilder => builder.WithIdempotency(BesideIdText);

    private static TBuilder WithIdempotency<TBuilder>(this TBuilder builder, string text)
        where TBuilder : IEndpointConventionBuilder =>
        builder
            .WithHeader(IdempotencyKey.Header, text)
            .WithResponseHeader(
                IdempotencyKey.ReplayHeader,
                "true: the request had already taken effect, and this is its original response. Otherwise absent."
            )
            .WithErrors(ErrorCode.IdempotencyInProgress, ErrorCode.IdempotencyMismatch);
}
