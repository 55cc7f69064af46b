namespace GrainDb.Simulation.Claims;

/// <summary>Each request of a program needs a connection. Those that find none wait in their order.</summary>
internal sealed class ConnectionPool(int connections)
{
    private readonly Queue<TaskCompletionSource> _waiting = new();
    private int _free = connections;

    public async Task<T> SendAsync<T>(Func<Task<T>> request)
    {
        if (_free > 0)
        {
            _free--;
        }
        else
        {
            var turn = new TaskCompletionSource();
            _waiting.Enqueue(turn);
            await turn.Task;
        }

        var answer = await request();
        if (_waiting.TryDequeue(out var next))
            next.SetResult();
        else
            _free++;
        return answer;
    }
}
