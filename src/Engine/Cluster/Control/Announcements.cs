using GrainDb.Engine.Time;

namespace GrainDb.Engine.Control;

/// <summary>Tells the nodes of a change of the catalog, which they would otherwise read within a second.</summary>
internal static class Announcements
{
    /// <summary>Has the live nodes refresh their views. It never fails, because the change is already made.</summary>
    /// <param name="nodes">The nodes of the database.</param>
    /// <param name="timeout">How long it waits for them. One that is later still refreshes.</param>
    /// <param name="time">Source of the timer.</param>
    public static async Task AnnounceAsync(this INodes nodes, TimeSpan timeout, TimeProvider time)
    {
        var refreshed = Task.WhenAll(nodes.Health.Up.Select(async node => await nodes.RefreshViewAsync(node)));
        refreshed.Abandon();
        await refreshed.WaitAsync(timeout, time).Quietly();
    }
}
