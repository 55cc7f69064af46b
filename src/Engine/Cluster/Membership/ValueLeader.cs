using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Membership;

/// <summary>
/// One leadership over a <see cref="ReplicatedValue"/>. Reads are linearizable, and a write replaces exactly the
/// version that was read.
/// </summary>
internal sealed class ValueLeader
{
    internal static readonly byte[] Key = [(byte)'v'];
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(5);

    private readonly RangeLeader _leader;

    internal ValueLeader(RangeLeader leader) => _leader = leader;

    /// <summary>Whether the leadership has ended.</summary>
    public bool IsOver => _leader.IsStopped;

    /// <summary>Whether a majority has just confirmed it.</summary>
    public bool IsConfirmed => !IsOver && _leader.HasLease;

    /// <summary>The voters.</summary>
    public RangeConfiguration Voters => _leader.Configuration;

    /// <summary>Reads the value. It is not found before the first write.</summary>
    public ValueTask<ReadResult> ReadAsync() =>
        _leader.ReadAsync(new RangeRead(Key, Timestamp.Zero, _leader.Descriptor.Generation));

    /// <summary>Replaces a version of the value.</summary>
    /// <param name="value">The new value.</param>
    /// <param name="version">The version that was read; zero for the first write.</param>
    public ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> value, Timestamp version)
    {
        var condition = new WriteCondition(
            version.IsZero ? ConditionKind.NotExists : ConditionKind.VersionEquals,
            version
        );
        return _leader.WriteAsync(
            new RangeWrite(
                [new KeyWrite(Key, WriteKind.Put, value, "", condition, null)],
                _leader.Descriptor.Generation
            )
        );
    }

    /// <summary>Changes the voters. Null once that is committed.</summary>
    public Task<Failure?> ChangeVotersAsync(ReplicaDescriptor[] voters) =>
        _leader.ChangeMembershipAsync(voters, ChangeTimeout);

    internal async Task ForgetOldValuesAsync()
    {
        if (await ReadAsync() is { Found: true } newest)
            await _leader.Retention.RaiseThresholdAsync(newest.Version);
    }
}
