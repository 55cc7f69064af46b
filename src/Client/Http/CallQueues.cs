using System.Collections.Concurrent;
using System.Globalization;
using GrainDb.Client.Core;
using GrainDb.Shared.Admission;

namespace GrainDb.Client.Http;

/// <summary>
/// Bounds the calls that a client has under way, with a queue for each operation, so that slow queries delay no get.
/// A call that waits here costs the nodes nothing, and needs no connection.
/// </summary>
internal sealed class CallQueues(TimeProvider time)
{
    /// <summary>So many calls that each need a connection may always be under way.</summary>
    public const int LeastAlone = 64;

    /// <summary>The same for calls that share requests.</summary>
    public const int LeastShared = 1024;

    /// <summary>Bounds the memory under overload, and lies above what a program starts at once.</summary>
    private const int MostWaiting = 200_000;

    /// <summary>
    /// A call that is sent with less time than this would often end with an unknown outcome. While calls are slow,
    /// <see cref="AdmissionQueue"/> asks for more.
    /// </summary>
    private static readonly TimeSpan LeastTimeToSend = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<(string Operation, bool MayShare), AdmissionQueue> _queues = [];

    public static Failure Refusal { get; } =
        new(
            Failure.Overloaded,
            Outcome.NotApplied,
            "The program makes more calls than the database can handle, so the client has not sent this one."
        )
        {
            IsTemporary = true,
        };

    public static TimeSpan LongestWait(TimeSpan timeout) =>
        timeout - (timeout / 4 < LeastTimeToSend ? timeout / 4 : LeastTimeToSend);

    /// <summary>Frees the place of a call, if it has one.</summary>
    /// <param name="call">The call.</param>
    /// <param name="answer">The last answer; null if the call was cancelled.</param>
    public static void Leave(Call call, Answer? answer)
    {
        if (call.Place is not { } place)
            return;
        call.Place = null;
        var ending = answer is null ? Ending.Inconclusive : Endings.Of(answer.Failure?.Code);
        _ = int.TryParse(answer?.Header(AdmissionQueue.IndexWaitHeader), CultureInfo.InvariantCulture, out var waited);
        place.Queue.Leave(place.Ticket, ending, TimeSpan.FromMilliseconds(waited));
    }

    /// <returns>Null for a call that never waits.</returns>
    public AdmissionQueue? Of(Call call) =>
        call.IsNeverDelayed
            ? null
            : _queues.GetOrAdd(
                (call.Operation, call.MayShare),
                static (kind, clock) => new(kind.MayShare ? LeastShared : LeastAlone, MostWaiting, clock),
                time
            );
}
