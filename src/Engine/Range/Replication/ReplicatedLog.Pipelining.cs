using System.Diagnostics;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// Keeps several batches under way where the quorum is far, so that a write waits for one round trip and not for two.
/// Near replicas get one batch at a time, because small batches cost processor time.
/// <para>
/// Followers know nothing of it. An append that overtakes another finds a gap. After any answer but an acknowledgement
/// the leader gives up the peer's pipeline, and begins again from what the peer has acknowledged.
/// </para>
/// All members need the gate.
/// </summary>
internal sealed partial class ReplicatedLog
{
    /// <summary>Batches leave at even distances. That bounds their cost, and they rarely overtake each other.</summary>
    private const int BatchesPerRoundTrip = 16;

    internal const int MaxPipelined = 2 * BatchesPerRoundTrip;

    /// <summary>The batches that are durable here, and whose commit the next one need not wait for.</summary>
    private readonly Queue<(Lsn Last, int Records, int Bytes, long SentAt)> _pipeline = new();

    private int _pipelinedRecords;
    private long _pipelinedBytes;

    /// <summary>To the nearest quorum that answers, as of the last batch; zero without one.</summary>
    private TimeSpan _roundTrip;

    /// <summary>Refuses a batch that found the disk full. The batches before it must be committed first.</summary>
    private Action? _refusal;

    private bool IsFar => _roundTrip >= _options.LongRoundTrip;

    private TimeSpan PauseInPipeline => (_roundTrip / BatchesPerRoundTrip) - _time.GetElapsedTime(_sentAt);

    private void MeasureRoundTrip()
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        var nearness = Quorum.Reached(_configuration, id => (ulong)(TimeSpan.MaxValue - RoundTripTo(id)).Ticks);
        _roundTrip = nearness == 0 ? TimeSpan.Zero : TimeSpan.MaxValue - TimeSpan.FromTicks((long)nearness);
    }

    private TimeSpan RoundTripTo(Guid voter) =>
        voter == _acceptor.Id ? TimeSpan.Zero
        : _peers.GetValueOrDefault(voter) is { LastOutcome: AppendOutcome.Accepted } peer ? peer.RoundTrip
        : TimeSpan.MaxValue;

    /// <summary>Makes way for the next batch, after the current one has become durable here.</summary>
    private void AddToPipeline()
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        _pipeline.Enqueue((_flushing.Last, _flushing.Count, _flushing.RecordBytes, _sentAt));
        _pipelinedRecords += _flushing.Count;
        _pipelinedBytes += _flushing.RecordBytes;
        _flushing.Clear();
        _busy = false;
    }

    private void RemoveCommittedFromPipeline()
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        while (_pipeline.TryPeek(out var batch) && batch.Last <= _observed)
        {
            _pipeline.Dequeue();
            _pipelinedRecords -= batch.Records;
            _pipelinedBytes -= batch.Bytes;
            _options.Pace?.NoteCommit(_time.GetElapsedTime(batch.SentAt));
        }
    }

    /// <summary>Makes the append that follows those under way to a peer; null if none may, or nothing is new.</summary>
    private AppendRequest? TryExtendPipeline(Peer peer)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        if (!IsFar || peer.Pipelined >= MaxPipelined || peer.PipelineEnd is not { } end || end < _start)
            return null;
        var index = _window.IndexOf(end.Next);
        if (index < 0 || peer.PipelinedBytes >= _options.MaxAppendBytes)
            return null;
        var (records, last) = Concatenate(index);
        peer.PipelineEnd = last;
        peer.Pipelined++;
        peer.PipelinedBytes += records.Length;
        return Request(peer, end, Epoch, records, last);
    }

    /// <returns>
    /// Whether the answer counts. A gap after other appends does not show that the peer lost records.
    /// </returns>
    private bool EndAppend(Peer peer, int bytes, Sending sending, AppendAnswer? answer)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        Debug.Assert(sending.IsPipelined || peer.InFlight, "outside a pipeline, a peer gets one append at a time");
        if (!sending.IsPipelined)
            peer.InFlight = false;
        else if (sending.Number > peer.GivenUpTo)
            (peer.Pipelined, peer.PipelinedBytes) = (peer.Pipelined - 1, peer.PipelinedBytes - bytes);
        else
            return false;
        if (answer?.Outcome == AppendOutcome.Accepted)
            return true;
        if (answer?.Outcome is null or AppendOutcome.Unable && sending.Number < peer.AckedNumber)
            return false; // it has acknowledged a later append
        (peer.PipelineEnd, peer.Pipelined, peer.PipelinedBytes, peer.GivenUpTo) = (null, 0, 0, _sendNumber);
        return !sending.IsPipelined || answer?.Outcome is null or AppendOutcome.Unable or AppendOutcome.Refused;
    }
}
