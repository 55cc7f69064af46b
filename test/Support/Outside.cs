namespace GrainDb.Support;

/// <summary>Lets the delegate of a transaction stand in for another caller of the same client.</summary>
public static class Outside
{
    public static Task RunAsync(Func<Task> write)
    {
        using var suppressed = ExecutionContext.SuppressFlow();
        return Task.Run(write);
    }
}
