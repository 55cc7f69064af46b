using System.Collections;

namespace GrainDb.Providers.Storage;

/// <summary>
/// The state in which Orleans keeps the subscribers of one stream. The agents of other providers and of 0.4.0 also
/// write themselves there before they deliver. So a write that adds no subscriber must fit, if need be compressed.
/// </summary>
internal static class Subscriptions
{
    public static bool Are<T>(T state) => state is not null && AreOfType(typeof(T));

    /// <summary>The class is private to Orleans.</summary>
    public static bool AreOfType(Type type) => type.FullName == "Orleans.Streams.PubSubGrainState";

    public static int Count(object state) =>
        state.GetType().GetProperty("Consumers")?.GetValue(state) is IEnumerable subscribers
            ? subscribers.Cast<object>().Count()
            : throw new NotSupportedException("This version of Orleans needs a newer GrainDb.Orleans.");
}
