using System.Collections;

namespace GrainDb.Providers.Storage;

/// <summary>
/// The state in which Orleans keeps the subscribers of one stream. Orleans writes the whole list at each change, and
/// the database keeps each version for its retention, so a long list is stored compressed.
/// </summary>
/// <remarks>
/// The agents of other providers and of 0.4.0 also write themselves there before they deliver. So a write that adds no
/// subscriber must fit. Only such a write may use a stronger compression, and what that saves is its reserve.
/// <para>
/// A silo of 0.7.0 reads compressed lists, and makes the same second attempt after its uncompressed one. So it can
/// change every list that a newer silo has accepted, except by adding a subscriber, and the compression need not wait
/// for the end of an upgrade.
/// </para>
/// </remarks>
internal static class Subscriptions
{
    /// <summary>A shorter list stays as the serializer has written it, so that a person can read it.</summary>
    public const int MaxPlainBytes = 4096;

    public static bool Are<T>(T state) => state is not null && AreOfType(typeof(T));

    /// <summary>The class is private to Orleans.</summary>
    public static bool AreOfType(Type type) => type.FullName == "Orleans.Streams.PubSubGrainState";

    public static int Count(object state) =>
        state.GetType().GetProperty("Consumers")?.GetValue(state) is IEnumerable subscribers
            ? subscribers.Cast<object>().Count()
            : throw new NotSupportedException("This version of Orleans needs a newer GrainDb.Orleans.");
}
