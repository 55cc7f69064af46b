using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Control;

/// <summary>The supervisors of one node, for any thread. A range gets one with its first input.</summary>
internal sealed class RangeSupervisors(ControlOptions options, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<RangeId, RangeSupervisor> _supervisors = [];

    public SupervisorEffect? Step(RangeId range, SupervisorInput input)
    {
        lock (_gate)
        {
            if (!_supervisors.TryGetValue(range, out var supervisor))
                _supervisors[range] = supervisor = new RangeSupervisor(options);
            return supervisor.Step(input, time.GetElapsedTime(0));
        }
    }

    /// <summary>Forgets the idle supervisors of all other ranges, so that an unloaded range costs nothing.</summary>
    public void Keep(IReadOnlySet<RangeId> ranges)
    {
        lock (_gate)
        {
            foreach (var (range, supervisor) in _supervisors)
            {
                if (!ranges.Contains(range) && supervisor.IsIdle(time.GetElapsedTime(0)))
                    _supervisors.Remove(range);
            }
        }
    }
}
